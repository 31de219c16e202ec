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
{{- end }}
