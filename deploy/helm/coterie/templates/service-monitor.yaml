{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .Release.Name }}
  {{- with .Values.serviceMonitor.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    matchLabels: { app: {{ quote .Release.Name }} }
  endpoints:
    - port: metrics
      path: /metrics
      interval: {{ .Values.serviceMonitor.interval }}
      relabelings:
        # etcd's alerts and dashboard select the jobs with "etcd" in their name.
        - { action: replace, targetLabel: job, replacement: {{ .Release.Namespace }}/{{ .Release.Name }}-etcd }
{{- end }}
