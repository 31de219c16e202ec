{{- range $component := list "nodes" "edges" }}
{{- $labels := include "marchland.labels" (list $ $component) }}
{{- with (get $.Values $component).files }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $.Values.name }}-{{ $component }}
  labels: {{- nindent 4 $labels }}
data:
  {{- range $name, $text := . }}
  {{ quote $name }}: {{ b64enc $text | quote }}
  {{- end }}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $.Values.name }}-{{ $component }}
  labels: {{- nindent 4 $labels }}
spec:
  maxUnavailable: 1
  selector:
    {{- if eq $component "nodes" }}
    matchLabels: {{ omit (fromYaml $labels) "app.kubernetes.io/component" | toJson }}
    matchExpressions:
      - {key: app.kubernetes.io/component, operator: In, values: [nodes, guard]}
    {{- else }}
    matchLabels: {{- nindent 6 $labels }}
    {{- end }}
{{- end }}
