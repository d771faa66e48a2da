# Rendered from config/helm/bridge by `cargo xtask kubernetes --render`. Change a copy of this file.
#
# The recommended way to run the bridge in Kubernetes with volumes: the waiting messages are on them, so none is lost
# with a pod. The lease is in Kubernetes, so the pair needs no database. Without volumes, use shared-queue.yaml.
#
# An exclusive pair: one replica connects the exclusive session, and the other one waits for the lease. Both send the
# messages that wait on their own volumes.
#
# More than two replicas also work; the additional ones wait. Before you reduce the number, check which messages wait
# on the volumes of the replicas that you remove (`mqtt-bridge status --data-dir /var/lib/bridge`). These messages
# stay there and are not sent.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: bridge-lease-pair
  labels: &labels
    app.kubernetes.io/name: bridge
    app.kubernetes.io/instance: lease-pair
spec:
  serviceName: bridge-lease-pair
  replicas: 2
  # The second replica does not have to wait for the first one: the lease decides which one is active.
  podManagementPolicy: Parallel
  selector: { matchLabels: *labels }
  template:
    metadata:
      labels: *labels
    spec:
      # For the lease. Kubernetes replaces the token regularly, and the bridge reads it again.
      serviceAccountName: bridge-lease-pair
      automountServiceAccountToken: true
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
          labelSelector: { matchLabels: { app.kubernetes.io/instance: lease-pair } }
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
            items: [{ key: lease-pair.yaml, path: bridge.yaml }]
        - name: secrets
          secret:
            secretName: bridge
            # 0440
            defaultMode: 288
            items:
              - { key: admin-token, path: admin-token }
              - { key: cloud-password, path: cloud-password }
  # Holds the waiting messages. The volume survives the pod, and the next pod with the same name gets it.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        # One node at a time can mount the volume. On that node, a lock in the folder lets only one process use it.
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: 10Gi } }
  # The volumes of removed replicas are kept, because they may contain messages.
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
---
# One of the two replicas keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: bridge-lease-pair
spec:
  minAvailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: lease-pair } }
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: bridge-lease-pair
---
# The pods may use two Lease objects and nothing else: the lease, and what the next active replica has to know. The
# bridge creates both. If you change `lease.name` or the id of the bridge, change these names too.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: bridge-lease-pair
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: ["plant-7-events", "plant-7-events.state"]
    verbs: [get, update, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: bridge-lease-pair
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: bridge-lease-pair }
subjects:
  - { kind: ServiceAccount, name: bridge-lease-pair }
---
# Gives each pod its own DNS name (bridge-lease-pair-0.bridge-lease-pair), even if the pod is not ready:
# metrics are most useful when something is wrong.
apiVersion: v1
kind: Service
metadata:
  name: bridge-lease-pair
  labels:
    app.kubernetes.io/name: bridge
    app.kubernetes.io/instance: lease-pair
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/instance: lease-pair }
  ports:
    - { name: monitor, port: 9090, targetPort: monitor }
