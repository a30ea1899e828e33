{{- /* Restores a backup as a cluster of one, on a new volume for the first pod. The other pods then join it. */}}
{{- if .Values.restore }}
{{- $name := include "coterie.name" . }}
{{- /* Only a connected Helm finds anything. It would start the members while the job is still writing. */}}
{{- if lookup "v1" "ServiceAccount" .Release.Namespace "default" }}
  {{- fail "restore is only for 'helm template --show-only templates/restore.yaml': follow the steps in docs/operations/helm.md" }}
{{- end }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $name }}-0
  labels: {{- include "coterie.labels" (list . $name) | nindent 4 }}
spec:
  {{- include "coterie.claim" .Values.storage | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-restore
  labels: {{- include "coterie.labels" (list . (print $name "-restore")) | nindent 4 }}
  {{- with (.Values.jobs).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{- include "coterie.labels" (list . (print $name "-restore")) | nindent 8 }}
      {{- with (.Values.jobs).podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "coterie.jobPod" . | nindent 6 }}
      containers:
        - name: restore
          {{- include "coterie.container" . | nindent 10 }}
          args:
            - restore
            - {{ printf "/backups/%s" (trimPrefix "/backups/" .Values.restore) | quote }}
            - --data=/var/lib/coterie/data
            - --name={{ $name }}-0
            - --cluster={{ $name }}-0={{ $name }}-0.$(DOMAIN):2380
          env:
            {{- include "coterie.env" . | nindent 12 }}
          resources:
            requests: { cpu: {{ quote .Values.cpu }}, memory: {{ include "coterie.memoryLimit" . }} }
            limits: { memory: {{ include "coterie.memoryLimit" . }} }
          volumeMounts:
            - { name: data, mountPath: /var/lib/coterie }
            - { name: backups, mountPath: /backups, readOnly: true }
            {{- include "coterie.mounts" . | nindent 12 }}
      volumes:
        - name: data
          persistentVolumeClaim: { claimName: data-{{ $name }}-0 }
        - name: backups
          persistentVolumeClaim: { claimName: {{ include "coterie.backupClaim" . }} }
        {{- include "coterie.volumes" . | nindent 8 }}
{{- end }}
