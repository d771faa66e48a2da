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
{{- $config := include "mqtt-bridge.config" . | fromJson }}
{{- $hasOwnVolumes := not (dig "store" "postgres" "" $config) }}
{{- $adminPort := dig "admin" "listen" "" $config | toString | splitList ":" | last }}
{{- range .Values.extraPorts }}
{{- if and $hasOwnVolumes (eq (toString .containerPort) $adminPort) }}
{{- fail (printf "remove the port %s of the admin API from extraPorts: each pod has its own messages, so with a second pod a Service would give each call to another store. Reach one pod as %[2]s-0.%[2]s:%[1]s, or use `store.postgres`" $adminPort (include "mqtt-bridge.name" $)) }}
{{- end }}
{{- end }}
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
