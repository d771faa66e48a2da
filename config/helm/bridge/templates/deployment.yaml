{{- if .Values.scaleOut.enabled }}
{{- with dict "root" . "key" "scale-out" "workload" .Values.scaleOut }}
{{- $name := include "bridge.name" . }}
{{- include "bridge.requireNoJournal" . }}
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
  name: {{ $name }}
  labels: &labels
    {{- include "bridge.labels" . | nindent 4 }}
spec:
  replicas: {{ .workload.replicas }}
  selector: { matchLabels: *labels }
  strategy:
    # A new pod is ready before an old one is stopped.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- include "bridge.pod" . | nindent 2 }}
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
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} } }
{{- include "bridge.rights" . }}
{{- end }}
{{- end }}
