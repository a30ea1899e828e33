# docs/operations/helm.md describes these values, and the steps to scale, replace a member and restore.

# 3 or 5. To change it on a running cluster, follow the steps for scaling.
members: 3

image:
  repository: coterie
  # Default: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of secrets.
  pullSecrets: []

tls:
  enabled: true
  # A secret with ca.crt, tls.crt and tls.key. Default: RELEASE-tls.
  secretName: ""
  # Whether clients need a certificate. Members always do.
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
  # Set this to "" for a store behind kube-apiserver, which compacts by itself.
  keep-history: 24h

antiAffinity:
  # If true, a member stays pending rather than share a node or zone with another.
  required: false
  topologyKey: kubernetes.io/hostname

nodeSelector: {}
tolerations: []
priorityClassName: ""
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
