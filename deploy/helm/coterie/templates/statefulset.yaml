{{- $name := include "coterie.name" . }}
{{- $zones := .Values.zones | default "ignored" }}
{{- $dnsCacheSeconds := ternary .Values.dnsCacheSeconds 35 (hasKey .Values "dnsCacheSeconds") | int }}
{{- if eq (int .Values.members) 1 }}
  {{- $dnsCacheSeconds = 0 }}
{{- end }}
{{- $listenHost := .Values.listenHost | default "::" | replace "::" "[::]" }}
{{- $cluster := list }}
{{- range until (int .Values.members) }}
  {{- $cluster = append $cluster (printf "%s-%d=%s-%d.$(DOMAIN):2380" $name . $name .) }}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "coterie.labels" (list . $name) | nindent 4 }}
spec:
  serviceName: {{ $name }}
  # Changing only this number does not change the membership: follow the steps for scaling.
  replicas: {{ .Values.members }}
  # No member of a new cluster is ready until all have started. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  # A new pod has a new address. Two new pods cannot reach each other while DNS caches have their old ones.
  minReadySeconds: {{ $dnsCacheSeconds }}
  selector:
    matchLabels: { app: {{ quote $name }} }
  template:
    metadata:
      labels: {{- include "coterie.labels" (list . $name .Values.podLabels) | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "coterie.pod" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      affinity:
        podAntiAffinity:
          {{- if .Values.antiAffinity.required }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ .Values.antiAffinity.topologyKey }}
              labelSelector:
                matchLabels: { app: {{ quote $name }} }
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: {{ .Values.antiAffinity.topologyKey }}
                labelSelector:
                  matchLabels: { app: {{ quote $name }} }
          {{- end }}
      {{- if ne $zones "ignored" }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq $zones "required") }}
          labelSelector:
            matchLabels: { app: {{ quote $name }} }
      {{- end }}
      containers:
        - name: coterie
          {{- include "coterie.container" . | nindent 10 }}
          args: [serve, --json]
          # You create this ConfigMap once the cluster runs. Its COTERIE_JOIN overrides COTERIE_CLUSTER, so that a pod
          # with an empty volume joins the cluster instead of founding one.
          envFrom:
            - configMapRef: { name: {{ $name }}-join, optional: true }
          # With these, `kubectl exec {{ $name }}-0 -- coterie status` needs no flags.
          env:
            - name: COTERIE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- include "coterie.env" . | nindent 12 }}
            - { name: COTERIE_ADVERTISE, value: "$(COTERIE_NAME).$(DOMAIN)" }
            - name: COTERIE_CLUSTER
              value: {{ join "," $cluster }}
            - { name: COTERIE_DATA, value: /var/lib/coterie/data }
            - { name: COTERIE_CLIENT, value: "{{ $listenHost }}:2379" }
            - { name: COTERIE_PEER, value: "{{ $listenHost }}:2380" }
            - { name: COTERIE_METRICS, value: "{{ $listenHost }}:2381" }
            - { name: COTERIE_ENDPOINTS, value: "$(COTERIE_ADVERTISE):2379" }
            - { name: COTERIE_MEMORY, value: {{ include "coterie.memoryMiB" . }}MiB }
            {{- if .Values.tls.enabled }}
            - { name: COTERIE_CLIENT_CERT_AUTH, value: {{ quote .Values.tls.clientCertAuth }} }
            {{- else }}
            - { name: COTERIE_INSECURE, value: "true" }
            {{- end }}
            {{- if and (ne $zones "ignored") (not (.Values.settings).domain) }}
            - name: COTERIE_DOMAIN
              valueFrom: { fieldRef: { fieldPath: "metadata.labels['topology.kubernetes.io/zone']" } }
            {{- end }}
            {{- with .Values.leaderDomain }}
            - { name: COTERIE_LEADER_DOMAIN, value: {{ quote . }} }
            {{- end }}
            {{- range $flag, $value := .Values.settings }}
            {{- /* Helm's YAML reads a bare `off` as false. */}}
            {{- if and (has $flag (list "audit" "console")) (eq (toJson $value) "false") }}
              {{- $value = "off" }}
            {{- end }}
            {{- if and (eq $flag "keep-history") (eq (toJson $value) `""`) }}
              {{- $value = "all" }}
            {{- end }}
            {{- if not (kindIs "invalid" $value) }}
            {{- /* toJson keeps a large number out of exponent notation. */}}
            - { name: COTERIE_{{ $flag | upper | replace "-" "_" }}, value: {{ ternary $value (toJson $value) (kindIs "string" $value) | quote }} }
            {{- end }}
            {{- end }}
          ports:
            - { name: client, containerPort: 2379 }
            - { name: peer, containerPort: 2380 }
            - { name: metrics, containerPort: 2381 }
          startupProbe:
            httpGet: { path: /livez, port: metrics }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 900
          livenessProbe:
            httpGet: { path: /livez, port: metrics }
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /readyz, port: metrics }
            # Evictions ignore minReadySeconds, and so do Parallel rollouts in older versions of Kubernetes.
            initialDelaySeconds: {{ $dnsCacheSeconds }}
            periodSeconds: 5
            timeoutSeconds: 5
          # No CPU limit: throttling would delay heartbeats. COTERIE_MEMORY is 3/4 of the memory limit.
          resources:
            requests: { cpu: {{ quote .Values.cpu }}, memory: {{ include "coterie.memoryLimit" . }} }
            limits: { memory: {{ include "coterie.memoryLimit" . }} }
          volumeMounts:
            - { name: data, mountPath: /var/lib/coterie }
            {{- include "coterie.mounts" . | nindent 12 }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        {{- include "coterie.volumes" . | nindent 8 }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        {{- include "coterie.claim" .Values.storage | nindent 8 }}
