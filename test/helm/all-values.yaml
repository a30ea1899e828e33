# Takes the branches of the templates that the default values do not.
members: 5
image: { repository: "registry.example:5000/coterie", tag: "1", pullSecrets: [registry] }
tls: { enabled: false }
auth: { secretName: root }
memory: 1.5Gi
cpu: 2
storage: { className: fast }
settings: { keep-history: null, quota: 10000000000, record: true }
antiAffinity: { required: true, topologyKey: topology.kubernetes.io/zone }
nodeSelector: { pool: storage }
tolerations: [{ key: dedicated, operator: Exists }]
priorityClassName: high
podAnnotations: { team: platform }
backup: { schedule: "@daily", existingClaim: mine }
serviceMonitor: { enabled: true, labels: { release: prometheus } }
prometheusRule: { enabled: true, labels: { release: prometheus }, runbookUrl: "https://manual.example/alerts.html" }
grafanaDashboard: { enabled: true, labels: { dashboards: storage } }
userId: 1000680000
groupId: 3000
zones: required
commonLabels: { team: platform }
podLabels: { tier: store }
extraVolumes: [{ name: recording, emptyDir: {} }]
extraVolumeMounts: [{ name: recording, mountPath: /recording }]
listenHost: 0.0.0.0
serviceAccountName: store
jobs: { serviceAccountName: backups, annotations: { owner: ops }, podAnnotations: { sidecar.istio.io/inject: "false" } }
