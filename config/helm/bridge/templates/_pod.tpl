{{/* The pods of every workload, without the volume `data`. The workload defines the anchor `labels`. */}}
{{- define "bridge.pod" -}}
{{- $values := .root.Values -}}
template:
  metadata:
    labels: *labels
    {{- with $values.podAnnotations }}
    annotations: {{- toYaml . | nindent 6 }}
    {{- end }}
  spec:
    {{- if include "bridge.leaseName" . }}
    # For the lease. Kubernetes replaces the token regularly, and the bridge reads it again.
    serviceAccountName: {{ include "bridge.name" . }}
    automountServiceAccountToken: true
    {{- else }}
    # The bridge does not talk to Kubernetes.
    automountServiceAccountToken: false
    {{- end }}
    {{- range $name, $value := pick $values "imagePullSecrets" "nodeSelector" "tolerations" }}
    {{- if $value }}
    {{ $name }}: {{- toYaml $value | nindent 6 }}
    {{- end }}
    {{- end }}
    # Otherwise each Service of the namespace adds environment variables, which the configuration file could read.
    enableServiceLinks: false
    # At least 20 s longer than drain_timeout. A preStop hook is not needed: no traffic has to be led away from the
    # pod first, and at SIGTERM the bridge stops taking messages.
    terminationGracePeriodSeconds: {{ $values.terminationGracePeriodSeconds }}
    securityContext:
      runAsNonRoot: true
      runAsUser: 65532
      runAsGroup: 65532
      # The group that owns the volumes.
      fsGroup: 65532
      fsGroupChangePolicy: OnRootMismatch
      seccompProfile: { type: RuntimeDefault }
    # Spreads the pods over several nodes.
    topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: kubernetes.io/hostname
        whenUnsatisfiable: ScheduleAnyway
        labelSelector: { matchLabels: { app.kubernetes.io/instance: {{ include "bridge.instance" . }} } }
    containers:
      - name: bridge
        image: {{ $values.image }}
        args: [run, /etc/bridge/bridge.yaml]
        ports:
          - { name: monitor, containerPort: 9090 }
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities: { drop: [ALL] }
        # The bridge reads its journal before the listener answers. It has 5 minutes for that.
        startupProbe:
          httpGet: { path: /livez, port: monitor }
          periodSeconds: 3
          failureThreshold: 100
        # Checks only the process: a restart of the bridge does not help when a broker or a database is down.
        livenessProbe:
          httpGet: { path: /livez, port: monitor }
          periodSeconds: 10
          timeoutSeconds: 5
        # Ready means that every source is subscribed. An exclusive session counts only at the pod that holds the
        # lease. A rolling update waits for this before it replaces the next pod.
        readinessProbe:
          httpGet: { path: /readyz, port: monitor }
          periodSeconds: 5
          timeoutSeconds: 5
        resources: {{- toYaml .workload.resources | nindent 10 }}
        volumeMounts:
          - { name: config, mountPath: /etc/bridge, readOnly: true }
          - { name: secrets, mountPath: /run/secrets/bridge, readOnly: true }
          - { name: data, mountPath: /var/lib/bridge }
    volumes:
      - name: config
        configMap:
          name: {{ .root.Release.Name }}
          items: [{ key: {{ .key }}.yaml, path: bridge.yaml }]
      - name: secrets
        {{- with regexFindAll "/run/secrets/bridge/[-._a-zA-Z0-9]+" (include "bridge.config" .) -1 | uniq | sortAlpha }}
        secret:
          secretName: {{ $values.secretName | default $.root.Release.Name }}
          # 0440
          defaultMode: 288
          items:
            {{- range . }}
            - { key: {{ base . }}, path: {{ base . }} }
            {{- end }}
        {{- else }}
        emptyDir: {}
        {{- end }}
{{- end }}
