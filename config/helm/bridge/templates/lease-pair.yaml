{{- if .Values.leasePair.enabled }}
{{- with dict "root" . "key" "lease-pair" "workload" .Values.leasePair }}
# The recommended way to run the bridge in Kubernetes with volumes: the waiting messages are on them, so none is lost
# with a pod. The lease is in Kubernetes, so the pair needs no database. Without volumes, use shared-queue.yaml.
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
