{{/* Not from the name of the chart, and neither are the labels: the volumes and the client ids depend on them. */}}
{{- define "mqtt-bridge.name" -}}
{{ .Values.fullnameOverride | default .Release.Name }}
{{- end }}

{{/* They also select the pods. */}}
{{- define "mqtt-bridge.labels" -}}
app.kubernetes.io/name: mqtt-bridge
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{/* The configuration file as JSON. */}}
{{- define "mqtt-bridge.config" -}}
{{- $config := required "the configuration is missing: add `--set-file config=bridge.yaml`, or use a file of the folder `examples`" .Values.config | fromYaml -}}
{{- with $config.Error }}{{ fail (printf "the configuration is not YAML: %s" .) }}{{ end -}}
{{- if not (has (toString $config.data_dir) (list "/var/lib/mqtt-bridge" "/var/lib/bridge")) -}}
{{- fail "set `data_dir: /var/lib/mqtt-bridge` in the configuration: the volume is mounted there" -}}
{{- end -}}
{{- if not (dig "monitor" "listen" "" $config | toString | regexMatch "^(0.0.0.0|\\[::\\]):9090$") -}}
{{- fail "set `monitor: { listen: \"0.0.0.0:9090\" }` in the configuration: the probes ask there" -}}
{{- end -}}
{{- toJson $config -}}
{{- end }}

{{/*
The name of the folders in /etc, /run/secrets and /var/lib. It is `bridge` for a file that was written for the chart of 0.2.0,
so the paths in that file stay right.
*/}}
{{- define "mqtt-bridge.folder" -}}
{{ (include "mqtt-bridge.config" . | fromJson).data_dir | base }}
{{- end }}

{{/*
A checksum of the settings that need a restart. It leaves out only what a reload is known to apply, so a setting that this
chart does not know restarts the pods. A test compares it with `mqtt-bridge plan`.
*/}}
{{- define "mqtt-bridge.restartChecksum" -}}
{{- $config := include "mqtt-bridge.config" . | fromJson -}}
{{- $settings := $config -}}
{{- if eq (dig "reload" "watch" true $config | toString) "true" -}}
{{- $settings = omit $config "sessions" "routes" "tables" "tests" "removed" "drain_timeout" "log_level" "reload" -}}
{{- $_ := set $settings "admin" (omit ($config.admin | default dict) "token" "token_file" "tokens") -}}
{{- /* A route can turn the archive on, and an exclusive session the lease of a shared queue. */ -}}
{{- $archives := list -}}
{{- range $config.routes }}{{ if hasKey . "archive" }}{{ $archives = append $archives (toJson .archive) }}{{ end }}{{ end -}}
{{- $_ := set $settings "archives of routes" ($archives | uniq | sortAlpha) -}}
{{- $_ := set $settings "has exclusive session" (toJson $config.sessions | contains "\"session_mode\":\"exclusive\"") -}}
{{- range $name, $session := $config.sessions -}}
{{- $count := dig "connections" 1 ($session | default dict) | toString -}}
{{- if ne $count "1" }}{{ $_ := set $settings (print "connections of " ($session.id | default $name)) $count }}{{ end -}}
{{- end -}}
{{- end -}}
{{- toJson $settings | sha256sum -}}
{{- end }}

{{/* Not empty if a route reads from a `$share` filter. */}}
{{- define "mqtt-bridge.isGroup" -}}
{{- if (include "mqtt-bridge.config" . | fromJson).routes | toJson | contains "\"$share/" }}true{{ end -}}
{{- end }}

{{/* The name of the Lease object; empty if the lease is not in Kubernetes. */}}
{{- define "mqtt-bridge.leaseName" -}}
{{- $config := include "mqtt-bridge.config" . | fromJson -}}
{{- if eq (dig "lease" "store" "" $config) "kubernetes" -}}
{{- $name := $config.lease.name | default (dig "bridge" "id" "" $config) | toString -}}
{{- if not (regexMatch "^[a-z0-9]([-a-z0-9]*[a-z0-9])?$" $name) -}}
{{- fail "set lease.name in the configuration to lower-case letters, digits and `-`: the Role needs this name" -}}
{{- end -}}
{{- if ne ($config.lease.namespace | default .Release.Namespace) .Release.Namespace -}}
{{- fail "remove lease.namespace from the configuration: the Role is in the namespace of the release" -}}
{{- end -}}
{{- $name -}}
{{- end -}}
{{- end }}

{{/* What the pods of the bridge and those of the checks have in common. It ends with the list of volumes. */}}
{{- define "mqtt-bridge.pod" -}}
{{- range $name, $value := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- if $value }}
{{ $name }}: {{- toYaml $value | nindent 2 }}
{{- end }}
{{- end }}
# Otherwise each Service of the namespace adds environment variables, which the configuration file could read.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
volumes:
  - name: secrets
    # The mode is 0440.
    secret: { secretName: {{ .Values.secretName | default (include "mqtt-bridge.name" .) }}, optional: true, defaultMode: 288 }
  {{- with .Values.extraVolumes }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}

{{/* The same for their containers. It ends with the list of mounts. */}}
{{- define "mqtt-bridge.container" -}}
{{- $folder := include "mqtt-bridge.folder" . -}}
image: {{ .Values.image }}
{{- range $name, $value := pick .Values "imagePullPolicy" "env" "envFrom" "resources" "securityContext" }}
{{- if $value }}
{{ $name }}: {{- toYaml $value | nindent 2 }}
{{- end }}
{{- end }}
volumeMounts:
  # As a folder: Kubernetes never updates a file that is mounted with `subPath`.
  - { name: config, mountPath: /etc/{{ $folder }}, readOnly: true }
  - { name: secrets, mountPath: /run/secrets/{{ $folder }}, readOnly: true }
  - { name: data, mountPath: /var/lib/{{ $folder }} }
  {{- with .Values.extraVolumeMounts }}
  {{- toYaml . | nindent 2 }}
  {{- end }}
{{- end }}
