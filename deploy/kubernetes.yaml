# Three members with mutual TLS: see "Without Helm" in docs/operations/helm.md.
# Generated from deploy/helm/coterie by: npx node --test --test-update-snapshots test/helm/chart.test.ts
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: coterie
  labels:
    app: coterie
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app: "coterie" }
---
apiVersion: v1
kind: Service
metadata:
  name: coterie
  labels:
    app: coterie
spec:
  clusterIP: None
  # Members must resolve each other before any of them can become ready.
  publishNotReadyAddresses: true
  selector: { app: "coterie" }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
---
# For clients. It leaves out the pods that are not ready.
apiVersion: v1
kind: Service
metadata:
  name: coterie-client
  labels:
    app: coterie-client
spec:
  selector: { app: "coterie" }
  ports:
    - { name: client, port: 2379 }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: coterie
  labels:
    app: coterie
spec:
  serviceName: coterie
  # Changing only this number does not change the membership: follow the steps for scaling.
  replicas: 3
  # No member of a new cluster is ready until all have started. Updates still roll one pod at a time.
  podManagementPolicy: Parallel
  # A new pod has a new address. Two new pods cannot reach each other while DNS caches have their old ones.
  minReadySeconds: 35
  selector:
    matchLabels: { app: "coterie" }
  template:
    metadata:
      labels:
        app: coterie
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        # Otherwise every mount would make the data and the backups readable by the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: { app: "coterie" }
      containers:
        - name: coterie
          image: "coterie:0.11.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          args: [serve, --json]
          # You create this ConfigMap once the cluster runs. Its COTERIE_JOIN overrides COTERIE_CLUSTER, so that a pod
          # with an empty volume joins the cluster instead of founding one.
          envFrom:
            - configMapRef: { name: coterie-join, optional: true }
          # With these, `kubectl exec coterie-0 -- coterie status` needs no flags.
          env:
            - name: COTERIE_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: NAMESPACE
              valueFrom: { fieldRef: { fieldPath: metadata.namespace } }
            - { name: DOMAIN, value: "coterie.$(NAMESPACE).svc" }
            - { name: COTERIE_CA, value: /etc/coterie/ca.crt }
            - { name: COTERIE_CERT, value: /etc/coterie/tls.crt }
            - { name: COTERIE_KEY, value: /etc/coterie/tls.key }
            - { name: COTERIE_ADVERTISE, value: "$(COTERIE_NAME).$(DOMAIN)" }
            - name: COTERIE_CLUSTER
              value: coterie-0=coterie-0.$(DOMAIN):2380,coterie-1=coterie-1.$(DOMAIN):2380,coterie-2=coterie-2.$(DOMAIN):2380
            - { name: COTERIE_DATA, value: /var/lib/coterie/data }
            - { name: COTERIE_CLIENT, value: "[::]:2379" }
            - { name: COTERIE_PEER, value: "[::]:2380" }
            - { name: COTERIE_METRICS, value: "[::]:2381" }
            - { name: COTERIE_ENDPOINTS, value: "$(COTERIE_ADVERTISE):2379" }
            - { name: COTERIE_MEMORY, value: 1536MiB }
            - { name: COTERIE_CLIENT_CERT_AUTH, value: "true" }
            - { name: COTERIE_KEEP_HISTORY, value: "24h" }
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
            initialDelaySeconds: 35
            periodSeconds: 5
            timeoutSeconds: 5
          # No CPU limit: throttling would delay heartbeats. COTERIE_MEMORY is 3/4 of the memory limit.
          resources:
            requests: { cpu: "500m", memory: 2048Mi }
            limits: { memory: 2048Mi }
          volumeMounts:
            - { name: data, mountPath: /var/lib/coterie }
            - { name: tls, mountPath: /etc/coterie, readOnly: true }
            - { name: tmp, mountPath: /tmp }
      volumes:
        - name: tls
          secret: { secretName: "coterie-tls" }
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: { storage: 10Gi }
