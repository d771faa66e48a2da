{{- if .Values.exampleSecret }}
# An example of the passwords and the admin token that configmap.yaml reads from files. Let your secret store create
# the real Secret, and do not keep passwords next to this file. When a password changes, the bridge reads it again and
# the session reconnects. The pod does not restart.
apiVersion: v1
kind: Secret
metadata:
  name: {{ .Values.secretName | default .Release.Name }}
  labels: { app.kubernetes.io/name: {{ .Release.Name }} }
type: Opaque
stringData:
  cloud-password: change-me
  # For pair.yaml.
  lease-password: change-me
  # For shared-queue.yaml.
  database-password: change-me
  # At least 16 characters: `openssl rand -hex 32`.
  admin-token: change-me-change-me
{{- end }}
