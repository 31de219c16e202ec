{{- $nodes := list . "nodes" -}}
{{- $edges := list . "edges" -}}
{{- $isGuarded := include "marchland.isGuarded" $nodes -}}
# The guard labels each node's pod as one-at-a-time, blocked or allowed. No budget selects the last.
# A budget expects all pods of the StatefulSet, so each pod that it does not select counts as unavailable.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Values.name }}-nodes
  labels: {{- include "marchland.labels" $nodes | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "marchland.labels" $nodes | nindent 6 }}
      {{- if $isGuarded }}
      marchland/eviction: one-at-a-time
      {{- end }}
{{- if $isGuarded }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Values.name }}-blocked
  labels: {{- include "marchland.labels" $nodes | nindent 4 }}
spec:
  maxUnavailable: 0
  selector:
    matchLabels: {{- include "marchland.labels" $nodes | nindent 6 }}
    # Includes the pods that have no label yet.
    matchExpressions:
      - {key: marchland/eviction, operator: NotIn, values: [one-at-a-time, allowed]}
{{- end }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ .Values.name }}-edges
  labels: {{- include "marchland.labels" $edges | nindent 4 }}
spec:
  maxUnavailable: 1
  # All edges are unready while the world is down. They have no state, and must not block the repair of a machine.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {{- include "marchland.labels" $edges | nindent 6 }}
