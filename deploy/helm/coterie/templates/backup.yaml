{{- $name := include "coterie.name" . -}}
{{- if .Values.backup.schedule }}
{{- if not .Values.backup.existingClaim }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "coterie.backupClaim" . }}
  labels: {{- include "coterie.labels" (list . (print $name "-backup")) | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec:
  {{- include "coterie.claim" .Values.backup | nindent 2 }}
---
{{- end }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $name }}-backup
  labels: {{- include "coterie.labels" (list . (print $name "-backup")) | nindent 4 }}
  {{- with (.Values.jobs).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  concurrencyPolicy: Forbid
  jobTemplate:
    {{- with (.Values.jobs).annotations }}
    metadata:
      annotations: {{- toYaml . | nindent 8 }}
    {{- end }}
    spec:
      backoffLimit: 3
      # A job that hangs would block all later backups.
      activeDeadlineSeconds: 21600
      template:
        metadata:
          # Not the members' label, which the service and the disruption budget select.
          labels: {{- include "coterie.labels" (list . (print $name "-backup")) | nindent 12 }}
          {{- with (.Values.jobs).podAnnotations }}
          annotations: {{- toYaml . | nindent 12 }}
          {{- end }}
        spec:
          {{- include "coterie.jobPod" . | nindent 10 }}
          containers:
            - name: backup
              {{- include "coterie.container" . | nindent 14 }}
              args: [backup, /backups, --keep, {{ int .Values.backup.keep | quote }}]
              env:
                {{- include "coterie.env" . | nindent 16 }}
                - name: COTERIE_ENDPOINTS
                  value: {{ range $index := until (int .Values.members) }}{{ if $index }},{{ end }}{{ $name }}-{{ $index }}.$(DOMAIN):2379{{ end }}
              resources:
                requests: { cpu: 100m, memory: 256Mi }
                limits: { memory: 1Gi }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                {{- include "coterie.mounts" . | nindent 16 }}
          volumes:
            - name: backups
              persistentVolumeClaim: { claimName: {{ include "coterie.backupClaim" . }} }
            {{- include "coterie.volumes" . | nindent 12 }}
{{- end }}
