{{/* The service account of a workload whose lease is in Kubernetes, and its rights. */}}
{{- define "bridge.rights" -}}
{{- with include "bridge.leaseName" . }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "bridge.name" $ }}
---
# The pods may use two Lease objects and nothing else: the lease, and what the next active replica has to know. The
# bridge creates both. If you change `lease.name` or the id of the bridge, change these names too.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ include "bridge.name" $ }}
rules:
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    resourceNames: [{{ quote . }}, {{ printf "%s.state" . | quote }}]
    verbs: [get, update, create]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ include "bridge.name" $ }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ include "bridge.name" $ }} }
subjects:
  - { kind: ServiceAccount, name: {{ include "bridge.name" $ }} }
{{- end }}
{{- end }}
