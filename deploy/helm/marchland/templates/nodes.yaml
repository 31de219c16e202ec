{{- $nodes := list . "nodes" -}}
{{- $isGuarded := include "marchland.isGuarded" $nodes -}}
{{- $count := empty .Values.restore | ternary (int .Values.nodes.count) 0 -}}
{{- $strategy := default "RollingUpdate" .Values.nodes.updateStrategy -}}
{{- $template := include "marchland.server" $nodes -}}
{{- $rollout := list $template $strategy (int .Values.nodes.partition) | toJson | sha256sum -}}
{{- $live := lookup "apps/v1" "StatefulSet" .Release.Namespace .Values.name -}}
{{- $claim := pick .Values.nodes "storage" "storageClass" -}}
{{- /* Kubernetes forbids changing the size here. NOTES.txt reports the difference. */ -}}
{{- range dig "spec" "volumeClaimTemplates" list $live -}}
{{- $_ := set $claim "storage" .spec.resources.requests.storage -}}
{{- end -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ quote .Values.name }}
  labels: {{- include "marchland.labels" $nodes | nindent 4 }}
  annotations:
    checksum/rollout: {{ quote $rollout }}
spec:
  serviceName: {{ .Values.name }}-nodes
  replicas: {{ $count }}
  # A pod's ordinal is its node number.
  ordinals:
    start: {{ int .Values.nodes.first }}
  # No node is ready until its peers run.
  podManagementPolicy: Parallel
  # Any delay would make the startup probe's result stale.
  minReadySeconds: {{ empty $isGuarded | ternary 10 0 }}
  updateStrategy:
    type: {{ $strategy }}
    {{- if eq $strategy "RollingUpdate" }}
    # With MaxUnavailableStatefulSet, the API server would add a default that Helm cannot remove for OnDelete.
    rollingUpdate: {partition: {{ int .Values.nodes.partition }}, maxUnavailable: 1}
    {{- else }}
    # Removes the default that the API server gave to a release without this section.
    rollingUpdate: null
    {{- end }}
  selector:
    matchLabels: {{- include "marchland.labels" $nodes | nindent 6 }}
  template: {{- nindent 4 $template }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "marchland.claim" $claim | nindent 8 }}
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
{{- $staying := min $count (dig "spec" "replicas" 0 $live) }}
{{- $isChanged := ne $rollout (dig "metadata" "annotations" "checksum/rollout" "" $live) }}
{{- if and $isGuarded $isChanged (eq $strategy "RollingUpdate") (ge $staying 3) }}
{{- $check := list . "check" }}
---
# A rollout begins without a check. The version of Kubernetes decides which pod it deletes first.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ .Values.name }}-check
  labels: {{- include "marchland.labels" $check | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      labels: {{- include "marchland.labels" $check | nindent 8 }}
    spec:
      {{- include "marchland.pod" $check | nindent 6 }}
      restartPolicy: Never
      containers:
        - {{- include "marchland.container" $check | nindent 10 }}
          # Helm waits for 300 s by default.
          args: [admin, --profile=/etc/admin, node, safe-to-stop, --wait=240]
          volumeMounts:
            - {name: profile, mountPath: /etc/admin, readOnly: true}
      volumes:
        - {{- include "marchland.profile" $check | nindent 10 }}
{{- end }}
