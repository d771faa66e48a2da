{{- if .Values.pair.enabled }}
{{- with dict "root" . "key" "pair" "workload" .Values.pair }}
# A pair with volumes, whose lease is in PostgreSQL. The waiting messages are on the volumes, so none is lost with a pod.
# Without a database, use lease-pair.yaml. Without volumes, use shared-queue.yaml.
#
# An exclusive pair: one replica connects the exclusive session, and the other one waits for the lease. Both send the
# messages that wait on their own volumes.
#
# More than two replicas also work; the additional ones wait. Before you reduce the number, check which messages wait
# on the volumes of the replicas that you remove (`mqtt-bridge status --data-dir /var/lib/bridge`). These messages
# stay there and are not sent.
{{ include "bridge.pair" . }}
{{- end }}
{{- end }}
