{{- $name := include "coterie.name" . -}}
{{- if (.Values.prometheusRule).enabled }}
{{- $rules := .Files.Get "monitoring/prometheus-rules.yaml" }}
{{- with .Values.prometheusRule.runbookUrl }}
  {{- $rules = replace "docs/operations/alerts.md" . $rules }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" (list . $name .Values.prometheusRule.labels) | nindent 4 }}
spec: {{- $rules | nindent 2 }}
{{- end }}
