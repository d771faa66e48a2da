# One ConfigMap for all workloads, with one file for each. All replicas of a workload use the same file. Only the
# name of the pod differs, and `client_id_suffix: hostname` adds it. There are several files instead of one with
# variables, so that each file can be read on its own and `mqtt-bridge check` can check all of it.
#
# The pods mount the ConfigMap as a folder. A file that is mounted with `subPath` is never updated.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
  labels: { app.kubernetes.io/name: {{ .Release.Name }} }
data:
  {{- if not (or .Values.leasePair.enabled .Values.pair.enabled .Values.sharedQueue.enabled .Values.scaleOut.enabled) }}
  {{- fail "enable one of leasePair, pair, sharedQueue and scaleOut" }}
  {{- end }}
  {{- if .Values.leasePair.enabled }}

  # For lease-pair.yaml: messages carried by one replica at a time, without a database. None is lost.
  lease-pair.yaml: |
    {{- .Values.leasePair.config | trim | nindent 4 }}
  {{- end }}
  {{- if .Values.pair.enabled }}

  # For statefulset.yaml: messages that must stay in order, carried by one replica at a time. None is lost.
  pair.yaml: |
    {{- .Values.pair.config | trim | nindent 4 }}
  {{- end }}
  {{- if .Values.sharedQueue.enabled }}

  # For shared-queue.yaml: any number of pods without volumes. Messages wait in PostgreSQL, which all pods share.
  shared-queue.yaml: |
    {{- .Values.sharedQueue.config | trim | nindent 4 }}
  {{- end }}
  {{- if .Values.scaleOut.enabled }}

  # For deployment.yaml: many messages, shared by any number of pods. Some can be lost: deployment.yaml says which.
  scale-out.yaml: |
    {{- .Values.scaleOut.config | trim | nindent 4 }}
  {{- end }}
