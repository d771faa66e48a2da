{{- if .Values.sharedQueue.enabled }}
{{- with dict "root" . "key" "shared-queue" "workload" .Values.sharedQueue }}
{{- $name := include "bridge.name" . }}
{{- include "bridge.requireNoJournal" . }}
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
  name: {{ $name }}
  labels: &labels
    {{- include "bridge.labels" . | nindent 4 }}
spec:
  {{- if .workload.autoscaler.enabled }}
  # `replicas` is left out: the HorizontalPodAutoscaler sets it, and `kubectl apply` would set it back each time.
  {{- else }}
  replicas: {{ .workload.replicas }}
  {{- end }}
  selector: { matchLabels: *labels }
  strategy:
    # A new pod is ready before an old one is stopped.
    rollingUpdate: { maxSurge: 1, maxUnavailable: 0 }
  {{- include "bridge.pod" . | nindent 2 }}
        # The messages and the trail are in the database, so this folder has only a few small files.
        - name: data
          emptyDir: { sizeLimit: 2Gi }
{{- if .workload.autoscaler.enabled }}
---
# More pods when there are more messages on the shared session. An exclusive session stays at one pod, so more pods do
# not make it faster. If all sessions at the source are exclusive, two or three pods are enough: delete this object, and
# set `replicas` in the Deployment.
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: {{ $name }}
spec:
  scaleTargetRef: { apiVersion: apps/v1, kind: Deployment, name: {{ $name }} }
  minReplicas: {{ .workload.autoscaler.minReplicas }}
  maxReplicas: {{ .workload.autoscaler.maxReplicas }}
  metrics:
    # One thread carries the messages, so a pod can use about one CPU core for them.
    - type: Resource
      resource: { name: cpu, target: { type: AverageValue, averageValue: 600m } }
{{- end }}
---
# When nodes are drained, only one pod is stopped at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} } }
{{- if .workload.networkPolicy.enabled }}
---
# What the pods may connect to, and who may connect to them. This needs a network plugin that supports it. The probes of
# Kubernetes and `kubectl exec` always work.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
spec:
  podSelector: { matchLabels: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} } }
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
        {{- range .workload.networkPolicy.brokerPorts }}
        - { port: {{ . }} }
        {{- end }}
    # PostgreSQL.
    - ports: [{ port: {{ .workload.networkPolicy.databasePort }} }]
{{- end }}
{{- end }}
{{- end }}
