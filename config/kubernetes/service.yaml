# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.
#
# Prometheus finds the pods of all workloads through this Service, and reads each pod separately. The metrics contain
# no secrets and need no login. Use a NetworkPolicy to limit who can read them.
apiVersion: v1
kind: Service
metadata:
  name: bridge-monitor
  labels: { app.kubernetes.io/name: bridge }
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: bridge }
  ports:
    - { name: monitor, port: 9090, targetPort: monitor }
