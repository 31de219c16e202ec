{{- $nodes := list . "nodes" -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Values.name }}
  labels: {{- include "marchland.labels" $nodes | nindent 4 }}
spec:
  serviceName: {{ .Values.name }}-nodes
  replicas: {{ empty .Values.restore | ternary (int .Values.nodes.count) 0 }}
  # A pod's ordinal is its node number.
  ordinals:
    start: {{ int .Values.nodes.first }}
  # No node is ready until its peers run. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  minReadySeconds: 10
  selector:
    matchLabels: {{- include "marchland.labels" $nodes | nindent 6 }}
  template: {{- include "marchland.server" $nodes | nindent 4 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "marchland.claim" .Values.nodes | nindent 8 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ .Values.name }}-nodes
  labels: {{- include "marchland.labels" $nodes | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "marchland.labels" $nodes | nindent 4 }}
  ports:
    - {name: grpc, port: 7101}
    - {name: http, port: 7201}
