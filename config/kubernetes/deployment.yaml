# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.
#
# Scale-out: the pods share one subscription ($share), so each message goes to one pod. You can change the number of
# pods at any time.
#
# Use this only if a lost message does no harm, because the next value replaces it. Otherwise use shared-queue.yaml or
# lease-pair.yaml. Here, these messages are lost:
#   - what a pod has received and not delivered, if it is killed, or stopped while the cloud cannot be reached
#   - what is published while no pod is connected
#   - the messages in the small queue of a pod, its deferred messages and its dead letters, when it ends
#
# Do not set `hostNetwork: true`: all pods of a node would have the same hostname, and so the same client id.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: bridge-scale-out
  labels: &labels
    app.kubernetes.io/name: bridge
    app.kubernetes.io/instance: scale-out
spec:
  replicas: 3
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
          labelSelector: { matchLabels: { app.kubernetes.io/instance: scale-out } }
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
              cpu: 100m
              memory: 64Mi
          volumeMounts:
            - { name: config, mountPath: /etc/bridge, readOnly: true }
            - { name: secrets, mountPath: /run/secrets/bridge, readOnly: true }
            - { name: data, mountPath: /var/lib/bridge }
      volumes:
        - name: config
          configMap:
            name: bridge
            items: [{ key: scale-out.yaml, path: bridge.yaml }]
        - name: secrets
          secret:
            secretName: bridge
            # 0440
            defaultMode: 288
            items:
              - { key: admin-token, path: admin-token }
              - { key: cloud-password, path: cloud-password }
        # The small queue, the trail and the dead letters, which are deleted with the pod. The log has an entry for each
        # refused topic and reason. The trail and the dead letters each have at most 1 GiB (`trail.max_bytes` and
        # `dead_letters.max_bytes`). Kubernetes ends a pod that uses more than this limit.
        - name: data
          emptyDir: { sizeLimit: 3Gi }
---
# When nodes are drained, only one pod is stopped at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bridge-scale-out
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: scale-out } }
