{{- /* Renders nothing. values.schema.json checks names and types; these checks need a message of their own. */}}
{{- $name := include "coterie.name" . }}
{{- /* A CronJob's name has at most 52 characters, and the chart appends "-backup". */}}
{{- if not (regexMatch `^[a-z][a-z0-9-]{0,44}$` $name) }}
  {{- fail (printf "the release name, or fullnameOverride in its place, must start with a letter, and have at most 45 lower-case letters, digits and dashes: got %q" $name) }}
{{- end }}

{{- if regexMatch `:[^/]*$` .Values.image.repository }}
  {{- fail (printf "image.repository must not include a tag or digest: got %q. Set image.tag instead" .Values.image.repository) }}
{{- end }}

{{- range $field := list "commonLabels" "podLabels" }}
  {{- if hasKey (get $.Values $field | default dict) "app" }}
    {{- fail (printf "%s.app is set by the chart, which selects its pods by it: use another label" $field) }}
  {{- end }}
{{- end }}

{{- range .Values.extraVolumes }}
  {{- if has .name (list "data" "tls" "tmp") }}
    {{- fail (printf "the chart has its own volume named %q: use another name in extraVolumes" .name) }}
  {{- end }}
{{- end }}

{{- if and .Values.groupId (eq (toString .Values.userId) "auto") }}
  {{- fail "groupId is set, but userId is auto, which leaves both to the platform: remove one of them" }}
{{- end }}

{{- $cpu := toString .Values.cpu }}
{{- if not (regexMatch `^(\d+m|\d+(\.\d+)?)$` $cpu) }}
  {{- fail (printf "cpu must be a number of cores, such as 2 or 500m: got %q" $cpu) }}
{{- end }}

{{- range $field, $size := dict "storage.size" .Values.storage.size "backup.size" .Values.backup.size }}
  {{- if not (regexMatch `^([1-9]\d*(\.\d+)?|0\.\d*[1-9]\d*)[MGT]i?$` (toString $size)) }}
    {{- fail (printf "%s must be a size with a Kubernetes unit, such as 10Gi: got %q" $field (toString $size)) }}
  {{- end }}
{{- end }}

{{- with .Values.backup.schedule }}
  {{- if not (regexMatch `^(@\w+.*|\S+(\s+\S+){4})$` .) }}
    {{- fail (printf "backup.schedule must be a cron schedule with five fields, such as \"0 * * * *\": got %q" .) }}
  {{- end }}
{{- end }}

{{- if not (regexMatch `^(\d+(ms|s|m|h))+$` .Values.serviceMonitor.interval) }}
  {{- fail (printf "serviceMonitor.interval must be a duration, such as 30s: got %q" .Values.serviceMonitor.interval) }}
{{- end }}

{{- with (.Values.prometheusRule).runbookUrl }}
  {{- if not (regexMatch `^https?://[^\s#{}]+$` .) }}
    {{- fail (printf "prometheusRule.runbookUrl must be the http or https address of a page, without a fragment: got %q" .) }}
  {{- end }}
{{- end }}

{{- if and .Values.tls.secretName (not .Values.tls.enabled) }}
  {{- fail "tls.secretName is set, but tls.enabled is false: remove one of them" }}
{{- end }}

{{- if and .Values.tls.enabled .Values.tls.clientCertAuth (eq (toString (get (.Values.settings | default dict) "allow-anonymous")) "true") }}
  {{- fail "settings.allow-anonymous admits the clients that tls.clientCertAuth refuses: set tls.clientCertAuth to false, or remove the setting" }}
{{- end }}

{{- with .Values.leaderDomain }}
  {{- $hasDomains := or (ne ($.Values.zones | default "ignored") "ignored") ($.Values.settings).domain }}
  {{- if hasKey ($.Values.settings | default dict) "leader-domain" }}
    {{- fail "leaderDomain and settings.leader-domain are both set: remove one of them" }}
  {{- else if not (or $hasDomains (regexMatch (printf "^%s-[0-9]+$" $name) .)) }}
    {{- fail (printf "leaderDomain is %q, but the members do not know their zones: set zones to preferred or required" .) }}
  {{- end }}
{{- end }}

{{- $valueOf := dict "memory" "memory" "cluster" "members" "user" "auth.secretName" "password" "auth.secretName" "insecure" "tls.enabled" "client-cert-auth" "tls.clientCertAuth" "ca" "tls.secretName" "cert" "tls.secretName" "key" "tls.secretName" "client" "listenHost" "peer" "listenHost" "metrics" "listenHost" }}
{{- range $flag, $_ := .Values.settings }}
  {{- if not (regexMatch `^[a-z]+(-[a-z]+)*$` $flag) }}
    {{- fail (printf "a key of settings must be a flag of 'coterie serve' without the dashes, such as keep-history: got %q" $flag) }}
  {{- else if hasKey $valueOf $flag }}
    {{- fail (printf "settings.%s is set by the chart: use the value %s instead" $flag (get $valueOf $flag)) }}
  {{- else if has $flag (list "name" "data" "advertise" "endpoints" "join" "replace") }}
    {{- fail (printf "settings.%s is set by the chart: remove it" $flag) }}
  {{- end }}
{{- end }}

{{- /* `lookup` finds nothing under `helm template`, so these checks apply only to `helm upgrade`. */}}
{{- if and .Release.IsUpgrade (ne $name .Release.Name) (not (lookup "apps/v1" "StatefulSet" .Release.Namespace $name)) }}
  {{- with lookup "apps/v1" "StatefulSet" .Release.Namespace .Release.Name }}
    {{- if eq (first .spec.template.spec.containers).name "coterie" }}
      {{- fail (printf "the members would be renamed to %q, and start on empty volumes: set fullnameOverride to %q" $name $.Release.Name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- if and (eq (int $.Values.members) 1) (gt (int (.status).readyReplicas) 1) }}
    {{- fail "one pod would have no quorum: first remove the other members with 'coterie member remove', and wait until their pods are not ready" }}
  {{- end }}
  {{- $isGrowing := and (gt (int .spec.replicas) 0) (lt (int .spec.replicas) (int $.Values.members)) }}
  {{- if and $isGrowing (not (lookup "v1" "ConfigMap" $.Release.Namespace (printf "%s-join" $name))) }}
    {{- fail (printf "new members must join the running cluster, but would try to found another. First run: %s" (include "coterie.createJoinConfigMap" $)) }}
  {{- end }}
{{- end }}
