# All pods read this file, and apply its changes while they run.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "mqtt-bridge.name" . }}
  labels: {{- include "mqtt-bridge.labels" . | nindent 4 }}
data: {{- dict "bridge.yaml" .Values.config | toYaml | nindent 2 }}
