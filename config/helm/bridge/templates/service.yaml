# Prometheus finds the pods of all workloads through this Service, and reads each pod separately. The metrics contain
# no secrets and need no login. Use a NetworkPolicy to limit who can read them.
apiVersion: v1
kind: Service
metadata:
  name: {{ .Release.Name }}-monitor
  labels: { app.kubernetes.io/name: {{ .Release.Name }} }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ .Release.Name }} }
  ports:
    - { name: monitor, port: 9090, targetPort: monitor }
