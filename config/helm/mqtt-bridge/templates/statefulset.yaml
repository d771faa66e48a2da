{{- $name := include "mqtt-bridge.name" . }}
{{- $config := include "mqtt-bridge.config" . | fromJson }}
{{- $hasSharedQueue := dig "store" "postgres" "" $config }}
{{- /* The id of the database is a checksum, because its URL may contain a password. */}}
{{- $database := "" }}
{{- with $hasSharedQueue }}{{ $database = printf "database-%s" (toString .url | sha256sum | trunc 8) }}{{ end }}
{{- /* Kubernetes would refuse this only after Helm has changed the ConfigMap. A journal could then be in an emptyDir. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- if eq (empty .spec.volumeClaimTemplates) (empty $hasSharedQueue) }}
{{- fail (printf "the pods cannot gain or lose their volumes: to change the store, empty the old one, run `kubectl delete statefulset %s`, and upgrade again" $name) }}
{{- end }}
{{- /* A pod that is not replaced yet would read the new `data_dir` at its next start, and have no volume there. */}}
{{- range (first .spec.template.spec.containers).volumeMounts }}
{{- if and (eq .name "data") (ne .mountPath $config.data_dir) }}
{{- fail (printf "data_dir has changed, but the running pods have their volume at %s: keep that path, or run `kubectl delete statefulset %s` and upgrade again; the volumes stay" .mountPath $name) }}
{{- end }}
{{- end }}
{{- /* For another database, `plan` only asks for a restart. */}}
{{- $old := dig "metadata" "annotations" "mqtt-bridge/database" "" . }}
{{- if and $old (ne $old $database) (not (has $old ($config.removed | default list))) }}
{{- fail (printf "store.postgres.url has changed, and the waiting messages would stay in the old database: empty it, run `kubectl delete statefulset %s`, and upgrade again; if the new URL leads to the same data, add `removed: [%s]` to the configuration instead" $name $old) }}
{{- end }}
{{- end }}
# A StatefulSet also without volumes: a new pod has the name of the old one, and so its persistent sessions.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "mqtt-bridge.labels" . | nindent 4 }}
  annotations:
    mqtt-bridge/database: {{ quote $database }}
spec:
  serviceName: {{ $name }}
  {{- /* `helm template` does not print NOTES.txt. */}}
  {{- if and (include "mqtt-bridge.isGroup" .) (not $hasSharedQueue) }}
  # Before you remove a pod of this group, run `mqtt-bridge leave` in it. Otherwise nobody delivers its messages.
  {{- end }}
  {{- if not (kindIs "invalid" .Values.replicas) }}
  replicas: {{ .Values.replicas }}
  {{- end }}
  podManagementPolicy: Parallel
  selector:
    matchLabels: {{- include "mqtt-bridge.labels" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "mqtt-bridge.labels" . | fromYaml) (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        checksum/settings-that-need-a-restart: {{ include "mqtt-bridge.restartChecksum" . | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      serviceAccountName: {{ .Values.serviceAccount.name | default $name }}
      {{- with .Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      # The bridge talks to Kubernetes only for a lease.
      automountServiceAccountToken: {{ include "mqtt-bridge.leaseName" . | empty | not }}
      # At SIGTERM the bridge stops taking messages, so it needs no preStop hook.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "mqtt-bridge.labels" . | nindent 14 }}
      containers:
        - name: bridge
          args: [run]
          ports:
            - { name: monitor, containerPort: 9090 }
            {{- with .Values.extraPorts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          # The bridge reads its journal before the listener answers. It has 5 minutes for that.
          startupProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 300
          # Checks only the process: a restart of the bridge does not help when a broker or a database is down.
          livenessProbe:
            httpGet: { path: /livez, port: monitor }
            periodSeconds: 10
            timeoutSeconds: 5
          # Ready means that the shared queue or the store of the lease has answered once. The brokers do not count:
          # their outage would make all pods unready, and stall each rollout and each node drain.
          readinessProbe:
            httpGet: { path: "/readyz?level=started", port: monitor }
            periodSeconds: 2
            timeoutSeconds: 5
          {{- include "mqtt-bridge.container" . | nindent 10 }}
      {{- include "mqtt-bridge.pod" . | trim | nindent 6 }}
        - name: config
          configMap: { name: {{ $name }} }
  {{- if $hasSharedQueue }}
        # The messages and the trail are in the database, so this folder has only a few small files.
        - name: data
          emptyDir: {}
  {{- else }}
  # The messages wait here. Kubernetes keeps the volume of a removed pod, also after `helm uninstall`.
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        resources: { requests: { storage: {{ .Values.persistence.size }} } }
        {{- with .Values.persistence.storageClassName }}
        storageClassName: {{ . }}
        {{- end }}
  {{- end }}
---
# A node drain stops one pod at a time.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "mqtt-bridge.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "mqtt-bridge.labels" . | nindent 6 }}
