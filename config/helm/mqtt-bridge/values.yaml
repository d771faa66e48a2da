# The settings of the chart. docs/src/kubernetes.md explains how to use it, and the folder `examples` has two complete
# files of values.

# Required. The configuration file, as text: `--set-file config=bridge.yaml`. It needs these two lines:
#
#   data_dir: /var/lib/mqtt-bridge
#   monitor: { listen: "0.0.0.0:9090" }
config: ""

# The number of pods. Several pods need exclusive sessions or a `client_id_suffix`: see docs/src/scale-out.md.
# With null, the chart leaves the number to an autoscaler or to `kubectl scale`, and Kubernetes begins with one pod.
# Without `store.postgres`, read "Scale down" in docs/src/kubernetes.md before you lower the number.
replicas: 1

image: mqtt-bridge:0.3.0
# For example [{ name: registry }].
imagePullSecrets: []
imagePullPolicy: ""

# The name of the objects; the default is the name of the release. The pods are NAME-0, NAME-1 and so on. Do not change it
# later: the names of the volumes contain it, and so do client ids with `client_id_suffix: hostname`.
fullnameOverride: ""

# The Secret with the passwords and the admin token; the default is the name of the objects. Create it yourself. Its key
# KEY is the file /run/secrets/mqtt-bridge/KEY.
secretName: ""

# The volume of each pod, in which its messages wait. With `store.postgres` in the configuration, the pods have no volume.
persistence:
  size: 10Gi
  # The default class of the cluster is used if this is empty.
  storageClassName: ""

# The bridge uses half of the memory limit for messages, unless the configuration has `limits.memory`. The request covers
# this half, so that a pod with a backlog is not the first one to be evicted.
resources:
  requests: { cpu: 100m, memory: 256Mi }
  limits: { memory: 512Mi }

# At least 20 s longer than `drain_timeout` in the configuration.
terminationGracePeriodSeconds: 60

# Environment variables, as in a container of Kubernetes. The configuration reads them with ${NAME}.
env: []
envFrom: []

# For example [{ name: hooks, containerPort: 8088 }] for an HTTP source. The Service NAME-ports leads to these ports.
# The port of the admin API may be among them only if the configuration has `store.postgres`.
extraPorts: []

# For example for certificates.
extraVolumes: []
extraVolumeMounts: []

serviceAccount:
  # For the account that the chart creates, for example for the workload identity of a cloud.
  annotations: {}
  # An account that you have created, in place of that one. The Jobs `check` and `plan` run before the chart creates
  # anything, so they get only this account. Set it if your secrets come from a workload identity.
  name: ""

# These defaults meet the Pod Security Standard `restricted`. To remove a field, set it to null.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  # The group that owns the volumes and may read the secrets. Remove it only if your cluster sets a group itself.
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: { type: RuntimeDefault }
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }

# The pods of the Jobs `check` and `plan` get these too. A sidecar that they add has to end with its Job.
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""

# The pods prefer different nodes. To require that, add a `podAntiAffinity` here.
affinity: {}
