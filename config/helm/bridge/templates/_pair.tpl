{{/* An exclusive pair with a volume for each replica. */}}
{{- define "bridge.pair" -}}
{{- $name := include "bridge.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: &labels
    {{- include "bridge.labels" . | nindent 4 }}
spec:
  serviceName: {{ $name }}
  replicas: {{ .workload.replicas }}
  # The second replica does not have to wait for the first one: the lease decides which one is active.
  podManagementPolicy: Parallel
  selector: { matchLabels: *labels }
  {{- include "bridge.pod" . | nindent 2 }}
  # Holds the waiting messages. The volume survives the pod, and the next pod with the same name gets it.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        # One node at a time can mount the volume. On that node, a lock in the folder lets only one process use it.
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .workload.storage }} } }
        {{- with .workload.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
  # The volumes of removed replicas are kept, because they may contain messages.
  persistentVolumeClaimRetentionPolicy: { whenDeleted: Retain, whenScaled: Retain }
---
# One of the two replicas keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  minAvailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} } }
---
# Gives each pod its own DNS name ({{ $name }}-0.{{ $name }}), even if the pod is not ready:
# metrics are most useful when something is wrong.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels:
    {{- include "bridge.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} }
  ports:
    - { name: monitor, port: 9090, targetPort: monitor }
{{- include "bridge.rights" . }}
{{- end }}
