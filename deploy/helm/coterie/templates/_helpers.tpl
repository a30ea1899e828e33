{{/* `helm upgrade --reuse-values` omits the defaults that are newer than the release, so the templates repeat those. */}}

{{/* As a dependency, the chart leaves the release's name to its parent. */}}
{{- define "coterie.name" -}}
{{- $suffix := ternary (print "-" (kebabcase .Chart.Name)) "" (contains "/charts/" .Template.BasePath) -}}
{{ .Values.fullnameOverride | default (print .Release.Name $suffix) }}
{{- end }}

{{/* The labels of an object, from a list of the context, the value of `app`, and optionally further labels. */}}
{{- define "coterie.labels" -}}
{{- $labels := merge (dict "app" (index . 1)) ((first .).Values.commonLabels | default dict) }}
{{- range slice . 2 }}
  {{- $labels = mergeOverwrite $labels (. | default dict) }}
{{- end }}
{{- toYaml $labels }}
{{- end }}

{{- define "coterie.image" -}}
{{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
{{- end }}

{{/* The value of --memory in MiB. */}}
{{- define "coterie.memoryMiB" -}}
{{- $memory := toString .Values.memory }}
{{- if not (regexMatch `^\d+(\.\d+)?[MG]iB?$` $memory) }}
  {{- fail (printf "memory must be a size in Mi or Gi, such as 1536Mi or 3Gi: got %q" $memory) }}
{{- end }}
{{- $mebibytes := mulf (regexFind `^[\d.]+` $memory) (ternary 1024 1 (contains "G" $memory)) | int }}
{{- if lt $mebibytes 256 }}
  {{- fail (printf "memory must be at least 256Mi: got %q" $memory) }}
{{- end }}
{{- $mebibytes }}
{{- end }}

{{/* A quarter of the limit stays free for short peaks and the page cache. */}}
{{- define "coterie.memoryLimit" -}}
{{ div (add (mul (include "coterie.memoryMiB" .) 4) 2) 3 }}Mi
{{- end }}

{{/* The fields that the pods of members and of jobs share. */}}
{{- define "coterie.pod" -}}
enableServiceLinks: false
automountServiceAccountToken: false
securityContext:
  runAsNonRoot: true
  {{- $user := .Values.userId | default 1000 }}
  {{- if ne (toString $user) "auto" }}
  runAsUser: {{ int $user }}
  runAsGroup: {{ int (.Values.groupId | default $user) }}
  fsGroup: {{ int (.Values.groupId | default $user) }}
  {{- end }}
  # Otherwise every mount would make the data and the backups readable by the group.
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{- define "coterie.jobPod" -}}
{{ include "coterie.pod" . }}
{{- with (.Values.jobs).serviceAccountName | default .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
restartPolicy: Never
{{- end }}

{{- define "coterie.container" -}}
image: {{ include "coterie.image" . }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Defines DOMAIN, the service's host name, and the credentials. The namespace is left to the pod, so that deploy/kubernetes.yaml works in any. */}}
{{- define "coterie.env" -}}
- name: NAMESPACE
  valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
- { name: DOMAIN, value: "{{ include "coterie.name" . }}.$(NAMESPACE).svc" }
{{- if .Values.tls.enabled }}
- { name: COTERIE_CA, value: /etc/coterie/ca.crt }
- { name: COTERIE_CERT, value: /etc/coterie/tls.crt }
- { name: COTERIE_KEY, value: /etc/coterie/tls.key }
{{- end }}
{{- with .Values.auth.secretName }}
- name: COTERIE_USER
  valueFrom: { secretKeyRef: { name: {{ quote . }}, key: username } }
- name: COTERIE_PASSWORD
  valueFrom: { secretKeyRef: { name: {{ quote . }}, key: password } }
{{- end }}
{{- end }}

{{- define "coterie.mounts" -}}
{{- if .Values.tls.enabled -}}
- { name: tls, mountPath: /etc/coterie, readOnly: true }
{{ end -}}
- { name: tmp, mountPath: /tmp }
{{- end }}

{{- define "coterie.volumes" -}}
{{- if .Values.tls.enabled -}}
- name: tls
  secret: { secretName: {{ .Values.tls.secretName | default (printf "%s-tls" (include "coterie.name" .)) | quote }} }
{{ end -}}
- name: tmp
  emptyDir: {}
{{- end }}

{{/* The spec of a volume claim, from an object with `size` and `className`. */}}
{{- define "coterie.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .className }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ .size }} }
{{- end }}

{{- define "coterie.backupClaim" -}}
{{ .Values.backup.existingClaim | default (printf "%s-backups" (include "coterie.name" .)) | quote }}
{{- end }}

{{- define "coterie.createJoinConfigMap" -}}
kubectl create configmap {{ include "coterie.name" . }}-join --namespace {{ .Release.Namespace }} --from-literal=COTERIE_JOIN={{ include "coterie.name" . }}.{{ .Release.Namespace }}.svc:2379
{{- end }}
