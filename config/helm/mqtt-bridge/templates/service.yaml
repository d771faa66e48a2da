# Gives each pod a DNS name, and lets Prometheus find the pods, also those that are not ready. The metrics contain no
# secrets and need no login.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mqtt-bridge.name" . }}
  labels: {{- include "mqtt-bridge.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "mqtt-bridge.labels" . | nindent 4 }}
  ports:
    - { name: monitor, port: 9090, targetPort: monitor }
{{- with .Values.extraPorts }}
---
# Leads to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "mqtt-bridge.name" $ }}-ports
  labels: {{- include "mqtt-bridge.labels" $ | nindent 4 }}
spec:
  selector: {{- include "mqtt-bridge.labels" $ | nindent 4 }}
  ports:
    {{- range . }}
    - { name: {{ required "each of extraPorts needs a name" .name }}, port: {{ .containerPort }}, protocol: {{ .protocol | default "TCP" }} }
    {{- end }}
{{- end }}
