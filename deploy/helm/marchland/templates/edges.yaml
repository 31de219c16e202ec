{{- $edges := list . "edges" -}}
{{- $count := empty .Values.restore | ternary .Values.edges.count 0 | toJson -}}
{{- $isPlain := eq (include "marchland.isPlain" $edges) "true" -}}
{{- if not (or .Values.players.type .Values.players.tlsSecret $isPlain) -}}
{{- fail (print "a load balancer could expose the plain-text port behind your proxy: set players.type=ClusterIP, or "
  "players.type=LoadBalancer if it is the proxy or only the proxy can reach it") -}}
{{- end -}}
{{- $type := .Values.players.type | default "LoadBalancer" -}}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Values.name }}-edges
  labels: {{- include "marchland.labels" $edges | nindent 4 }}
spec:
  {{- if ne $count "null" }}
  replicas: {{ $count }}
  {{- end }}
  strategy:
    rollingUpdate: {maxUnavailable: 0}
  selector:
    matchLabels: {{- include "marchland.labels" $edges | nindent 6 }}
  template: {{- include "marchland.server" $edges | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Values.name }}-players
  labels: {{- include "marchland.labels" $edges | nindent 4 }}
  annotations: {{ toJson .Values.players.annotations }}
spec:
  type: {{ $type }}
  {{- if ne $type "ClusterIP" }}
  # Keeps the players' addresses, by which sign-ups and connections are limited.
  externalTrafficPolicy: Local
  {{- end }}
  selector: {{- include "marchland.labels" (list . (eq $count "0" | ternary "nodes" "edges")) | nindent 4 }}
  ports:
    - {name: ws, port: {{ .Values.players.port }}, targetPort: ws}
