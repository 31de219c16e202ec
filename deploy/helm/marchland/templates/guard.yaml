{{- $guard := list . "guard" -}}
{{- $name := .Values.name -}}
{{- $nodes := list -}}
{{- if include "marchland.isGuarded" $guard -}}
{{- $nodes = untilStep (int .Values.nodes.first) (int (add .Values.nodes.first .Values.nodes.count)) 1 -}}
{{- end -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}-guard
  labels: {{- include "marchland.labels" $guard | nindent 4 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}-guard
  labels: {{- include "marchland.labels" $guard | nindent 4 }}
rules:
  # The config map is not part of the release, so no upgrade, rollback or sync resets it.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-world]
    verbs: [create, patch]
  {{- /* A rule without names would cover every pod in the namespace. */}}
  {{- with $nodes }}
  - apiGroups: [""]
    resources: [pods]
    resourceNames:
      {{- range . }}
      - {{ $name }}-{{ . }}
      {{- end }}
    verbs: [get, patch]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}-guard
  labels: {{- include "marchland.labels" $guard | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}-guard}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}-guard, namespace: {{ quote .Release.Namespace }}}
{{- if empty .Values.restore }}
---
# Records that the world exists, and labels the nodes' pods for the disruption budgets.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}-guard
  labels: {{- include "marchland.labels" $guard | nindent 4 }}
spec:
  replicas: 1
  # Two guards could overwrite each other's labels.
  strategy: {type: Recreate}
  selector:
    matchLabels: {{- include "marchland.labels" $guard | nindent 6 }}
  template:
    metadata:
      labels: {{- include "marchland.labels" $guard | nindent 8 }}
    spec:
      {{- include "marchland.pod" $guard | nindent 6 }}
      # The first process of a container ignores SIGTERM unless it handles it.
      terminationGracePeriodSeconds: 5
      containers:
        - {{- include "marchland.container" $guard | nindent 10 }}
          args: [admin, --profile=/etc/admin, node, guard, {{ quote $name }}
            {{- with $nodes }}, "--nodes={{ join "," . }}"{{ end }}]
          env:
            - {name: SSL_CERT_FILE, value: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
          volumeMounts:
            - {name: profile, mountPath: /etc/admin, readOnly: true}
      volumes:
        - {{- include "marchland.profile" $guard | nindent 10 }}
{{- end }}
