{{/*
The argument of these templates is a workload: `root` is the context of the chart, `key` is the short name of the
workload, and `workload` has its values.
*/}}

{{- define "bridge.name" -}}
{{ .root.Release.Name }}-{{ .key }}
{{- end }}

{{/* The label that selects the pods of one workload of one release. */}}
{{- define "bridge.instance" -}}
{{ eq .root.Release.Name "bridge" | ternary .key (printf "%s.%s" .root.Release.Name .key) }}
{{- end }}

{{- define "bridge.labels" -}}
app.kubernetes.io/name: {{ .root.Release.Name }}
app.kubernetes.io/instance: {{ include "bridge.instance" . }}
{{- end }}

{{/* The configuration file as JSON, so without its comments. */}}
{{- define "bridge.config" -}}
{{- $config := fromYaml .workload.config -}}
{{- with $config.Error }}{{ fail (printf "the config of %s is not YAML: %s" $.key .) }}{{ end -}}
{{- if ne ($config.data_dir | default "") "/var/lib/bridge" -}}
{{- fail (printf "set `data_dir: /var/lib/bridge` in the config of %s: the volume is mounted there" .key) -}}
{{- end -}}
{{- if not (dig "monitor" "listen" "" $config | toString | regexMatch "^(0.0.0.0|\\[::\\]):9090$") -}}
{{- fail (printf "set `monitor: { listen: \"0.0.0.0:9090\" }` in the config of %s: the probes ask there" .key) -}}
{{- end -}}
{{- toJson $config -}}
{{- end }}

{{/* The name of the Lease object; empty if the lease is not in Kubernetes. */}}
{{- define "bridge.leaseName" -}}
{{- $config := include "bridge.config" . | fromJson -}}
{{- if eq (dig "lease" "store" "" $config) "kubernetes" -}}
{{- $name := $config.lease.name | default (dig "bridge" "id" "" $config) | toString -}}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail (printf "set lease.name in the config of %s to lower-case letters, digits and `-`: the Role needs this name" .key) -}}
{{- end -}}
{{- if ne ($config.lease.namespace | default .root.Release.Namespace) .root.Release.Namespace -}}
{{- fail (printf "remove lease.namespace from the config of %s: the Role is in the namespace of the release" .key) -}}
{{- end -}}
{{- $name -}}
{{- end -}}
{{- end }}

{{/* Refuses a configuration whose backlog would wait in a folder that is deleted with its pod. */}}
{{- define "bridge.requireNoJournal" -}}
{{- $config := include "bridge.config" . | fromJson -}}
{{- if not (dig "store" "postgres" "" $config) -}}
{{- range $name, $route := $config.routes -}}
{{- range $binding := $route.bindings -}}
{{- $small := "^([0-9]{1,3}|1000)$" -}}
{{- $queue := dig "queue" "max_entries" "" $binding | toString -}}
{{- $deferred := dig "deferred" "max_entries" $queue $binding | toString -}}
{{- if not (and (regexMatch $small $queue) (regexMatch $small $deferred)) -}}
{{- fail (printf "the pods of %s have no volume, so the waiting messages of the route %s would be lost with a pod: use leasePair or `store.postgres`, or limit this loss with a `queue.max_entries` of at most 1000 at each binding, and no larger `deferred.max_entries`" $.key $name) -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end }}
