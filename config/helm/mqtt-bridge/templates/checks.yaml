{{- $name := include "mqtt-bridge.name" . }}
# Before Helm changes anything, `check` and `plan` read the new file, with the new image, secrets and environment.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-next
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
data: {{- dict "bridge.yaml" .Values.config | toYaml | nindent 2 }}
{{- range $number, $args := list (list "check") (list "plan" "--from=/etc/bridge-old/bridge.yaml" "--allow-restart") }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ first $args }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-weight: {{ add1 $number | quote }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  template:
    metadata:
      # Without the labels of the selector: the Services and the disruption budget must not count this pod.
      {{- $labels := $.Values.podLabels | default dict }}
      {{- range include "mqtt-bridge.labels" $ | fromYaml | keys }}{{ $labels = omit $labels . }}{{ end }}
      labels: {{- toYaml $labels | nindent 8 }}
      annotations: {{- $.Values.podAnnotations | default dict | toYaml | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- with $.Values.serviceAccount.name }}
      serviceAccountName: {{ . }}
      {{- end }}
      automountServiceAccountToken: false
      containers:
        - name: {{ first $args }}
          args: {{ toJson $args }}
          {{- include "mqtt-bridge.container" $ | nindent 10 }}
            - { name: old, mountPath: /etc/bridge-old, readOnly: true }
      {{- include "mqtt-bridge.pod" $ | trim | nindent 6 }}
        - name: config
          configMap: { name: {{ $name }}-next }
        # `plan` reads the old file from this volume. Both ConfigMaps have a bridge.yaml, and Kubernetes uses the last one.
        # In an upgrade, that is the file of the running pods. At the first installation their ConfigMap does not exist
        # yet, so `plan` compares the new file with itself.
        - name: old
          projected:
            sources:
              - configMap: { name: {{ $name }}-next }
              - configMap: { name: {{ $name }}, optional: true }
        - name: data
          emptyDir: {}
{{- end }}
