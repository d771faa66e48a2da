# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.
#
# The recommended way to run the bridge in Kubernetes without volumes. The waiting messages and the dead letters are in
# PostgreSQL, which all pods share. If a pod does not return, another one sends its messages.
#
# Its configuration has two sessions at the source. The exclusive one is connected at one pod at a time, and loses no
# message. The shared one distributes the messages among all pods, and can lose some when a pod is killed. configmap.yaml
# explains both.
#
# Do not set `hostNetwork: true`: all pods of a node would have the same hostname, and so the same client ids.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: bridge-shared-queue
  labels: &labels
    app.kubernetes.io/name: bridge
    app.kubernetes.io/instance: shared-queue
spec:
  # `replicas` is left out: the HorizontalPodAutoscaler sets it, and `kubectl apply` would set it back each time.
  selector: { matchLabels: *labels }
  strategy:
    # A new pod is ready before an old one is stopped.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  template:
    metadata:
      labels: *labels
    spec:
      # The bridge does not talk to Kubernetes.
      automountServiceAccountToken: false
      # Otherwise each Service of the namespace adds environment variables, which the configuration file could read.
      enableServiceLinks: false
      # At least 20 s longer than drain_timeout. A preStop hook is not needed: no traffic has to be led away from the
      # pod first, and at SIGTERM the bridge stops taking messages.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        # The group that owns the volumes.
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      # Spreads the pods over several nodes.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: { matchLabels: { app.kubernetes.io/instance: shared-queue } }
      containers:
        - name: bridge
          image: mqtt-bridge:0.1.0
          args: [run, /etc/bridge/bridge.yaml]
          ports:
            - { name: monitor, containerPort: 9090 }
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          # The bridge reads its journal before the listener answers. It has 5 minutes for that.
          startupProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 3
            failureThreshold: 100
          # Checks only the process: a restart of the bridge does not help when a broker or a database is down.
          livenessProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 10
            timeoutSeconds: 5
          # Ready means that every source is subscribed. An exclusive session counts only at the pod that holds the
          # lease. A rolling update waits for this before it replaces the next pod.
          readinessProbe:
            httpGet: { path: /readyz, port: monitor }
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 250m
              memory: 64Mi
          volumeMounts:
            - { name: config, mountPath: /etc/bridge, readOnly: true }
            - { name: secrets, mountPath: /run/secrets/bridge, readOnly: true }
            - { name: data, mountPath: /var/lib/bridge }
      volumes:
        - name: config
          configMap:
            name: bridge
            items: [{ key: shared-queue.yaml, path: bridge.yaml }]
        - name: secrets
          secret:
            secretName: bridge
            # 0440
            defaultMode: 288
            items:
              - { key: admin-token, path: admin-token }
              - { key: cloud-password, path: cloud-password }
              - { key: database-password, path: database-password }
        # The messages and the trail are in the database, so this folder has only a few small files.
        - name: data
          emptyDir: { sizeLimit: 2Gi }
---
# What the pods may connect to, and who may connect to them. This needs a network plugin that supports it. The probes of
# Kubernetes and `kubectl exec` always work.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: bridge-shared-queue
spec:
  podSelector: { matchLabels: { app.kubernetes.io/instance: shared-queue } }
  policyTypes: [Ingress, Egress]
  ingress:
    # Prometheus in any namespace. The admin API is not reachable from outside of the pod.
    - from:
        - namespaceSelector: {}
          podSelector: { matchLabels: { app.kubernetes.io/name: prometheus } }
      ports: [{ port: monitor }]
  # If a Service has another port than its pods, write the port of the pods.
  egress:
    # DNS.
    - ports: [{ protocol: UDP, port: 53 }, { protocol: TCP, port: 53 }]
    # Brokers: MQTT, and MQTT with TLS.
    - ports:
        - { port: 1883 }
        - { port: 8883 }
    # PostgreSQL.
    - ports: [{ port: 5432 }]
---
# When nodes are drained, only one pod is stopped at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bridge-shared-queue
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: shared-queue } }
---
# More pods when there are more messages on the shared session. An exclusive session stays at one pod, so more pods do
# not make it faster. If all sessions at the source are exclusive, two or three pods are enough: delete this object, and
# set `replicas` in the Deployment.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: bridge-shared-queue
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: bridge-shared-queue }
  minReplicas: 3
  maxReplicas: 10
  metrics:
    # One thread carries the messages, so a pod can use about one CPU core for them.
    - type: Resource
      resource: { name: cpu, target: { type: AverageValue, averageValue: 600m } }
