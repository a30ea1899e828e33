apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}
  labels: { app: {{ quote .Release.Name }} }
spec:
  clusterIP: None
  # Members must resolve each other before any of them can become ready.
  publishNotReadyAddresses: true
  selector: { app: {{ quote .Release.Name }} }
  ports:
    - { name: client, port: 2379 }
    - { name: peer, port: 2380 }
    - { name: metrics, port: 2381 }
