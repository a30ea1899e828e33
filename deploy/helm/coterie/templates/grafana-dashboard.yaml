{{- $name := include "coterie.name" . -}}
{{- if (.Values.grafanaDashboard).enabled }}
{{- $labels := .Values.grafanaDashboard.labels | default (dict "grafana_dashboard" "1") }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{- include "coterie.labels" (list . $name $labels) | nindent 4 }}
data:
  coterie.json: | {{- .Files.Get "monitoring/grafana-dashboard.json" | nindent 4 }}
{{- end }}
