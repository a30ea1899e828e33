# docs/operations/helm.md has the steps to install, scale and restore.

# 1, 3 or 5. To change it on a running cluster, follow the steps for scaling.
# A single member is unavailable while it restarts, and has no disruption budget.
members: 3

# The name of the objects, which must not change later. Default: RELEASE, or RELEASE-coterie in another chart.
fullnameOverride: ""

# A little more than the time for which the cluster's DNS caches an address. No container is ready any sooner, so
# the clients' Service is empty for this long after all of them have restarted at once.
dnsCacheSeconds: 35

# Where members listen. "::" is IPv6 and IPv4, or whichever the pod has. "0.0.0.0" is IPv4 only.
listenHost: "::"

# An existing service account for all pods. Default: the namespace's default account.
serviceAccountName: ""

# The user of all pods, which must not change later. "auto" leaves it to the platform, as OpenShift requires.
# groupId sets the group, which by default has the same number.
userId: 1000

image:
  repository: coterie
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

tls:
  # If false, members run with --insecure. It must not change later.
  enabled: true
  # A secret with ca.crt, tls.crt and tls.key. Default: RELEASE-tls.
  secretName: ""
  # If false, a password can replace a client's certificate once authentication is enabled.
  clientCertAuth: true

auth:
  # A secret with the username and password of a user with the role root. With authentication enabled, joining and
  # backups need it.
  secretName: ""

# Each member's --memory, in Mi or Gi. The container's request and limit are 4/3 of it.
memory: 1536Mi
# The CPU request. There is no limit, because throttling would delay heartbeats.
cpu: 500m

# Kubernetes does not allow changing these after the installation.
storage:
  size: 10Gi
  # Default: the cluster's default class.
  className: ""

# Further flags of `coterie serve`, without the dashes, such as `quota: 2GiB`.
settings:
  # Set this to "all" or "" for a store behind kube-apiserver, which compacts by itself.
  keep-history: 24h

antiAffinity:
  # If true, a member stays pending rather than share a node or zone with another.
  required: false
  topologyKey: kubernetes.io/hostname

# Whether members are spread evenly over zones: ignored, preferred or required.
zones: ignored

# The zone whose members should lead, such as us-east-1a. With zones ignored, the name of a pod. Empty for no preference.
leaderDomain: ""

nodeSelector: {}
tolerations: []
priorityClassName: ""
# For all objects but the members' volume claims.
commonLabels: {}
# These four apply to the members' pods, and not to the jobs that back up and restore.
podAnnotations: {}
podLabels: {}
extraVolumes: []
extraVolumeMounts: []

# The jobs that back up and restore.
jobs:
  # Default: serviceAccountName.
  serviceAccountName: ""
  # For the CronJob and the Jobs.
  annotations: {}
  # For their pods, such as `sidecar.istio.io/inject: "false"`.
  podAnnotations: {}

backup:
  # A cron schedule, such as "0 * * * *". Default: no backups.
  schedule: ""
  # Number of backups to keep.
  keep: 24
  # A volume claim of your own. Default: the chart creates RELEASE-backups, and keeps it when it is uninstalled.
  existingClaim: ""
  size: 50Gi
  className: ""

# The name of a file on the backup volume. Only for `helm template --show-only templates/restore.yaml`.
restore: ""

serviceMonitor:
  # Needs the Prometheus Operator.
  enabled: false
  interval: 30s
  # The labels by which your Prometheus selects ServiceMonitors.
  labels: {}

# Coterie's alerts. They cover every store that your Prometheus scrapes, so enable them in only one release.
prometheusRule:
  # Needs the Prometheus Operator.
  enabled: false
  # The labels by which your Prometheus selects PrometheusRules.
  labels: {}
  # The address of your copy of docs/operations/alerts.md, to which the alerts link. Default: that path.
  runbookUrl: ""

# A ConfigMap with the dashboard, which also covers every store.
grafanaDashboard:
  enabled: false
  # The labels by which Grafana's sidecar selects ConfigMaps. Default: grafana_dashboard: "1".
  labels: {}
