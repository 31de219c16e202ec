{{/* Each of these takes a list of the root context and the component's name. */}}

{{- define "marchland.labels" -}}
app.kubernetes.io/name: marchland
app.kubernetes.io/instance: {{ (first .).Values.name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "marchland.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
imagePullSecrets: {{ toJson (first .).Values.imagePullSecrets }}
securityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{- define "marchland.container" -}}
name: marchland
image: {{ (first .).Values.image | quote }}
imagePullPolicy: {{ (first .).Values.imagePullPolicy }}
command: [/bin/marchland]
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
{{- end }}

{{- define "marchland.env" -}}
{{- range $name, $value := (first .).Values.env }}
- name: {{ $name }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}

{{/* The pod template of nodes and edges. */}}
{{- define "marchland.server" -}}
{{- $all := (first .).Values }}
{{- $own := get $all (last .) }}
{{- $isNode := eq (last .) "nodes" -}}
metadata:
  labels: {{- include "marchland.labels" . | nindent 4 }}
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "7201"
spec:
  {{- include "marchland.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: 60
  nodeSelector: {{ toJson $own.nodeSelector }}
  tolerations: {{ toJson $own.tolerations }}
  topologySpreadConstraints:
    # DoNotSchedule would exclude every machine of a cluster without zones.
    - topologyKey: topology.kubernetes.io/zone
      maxSkew: 1
      whenUnsatisfiable: ScheduleAnyway
      labelSelector:
        matchLabels: {{- include "marchland.labels" . | nindent 10 }}
  {{- if and $isNode (not $own.shareMachines) }}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - topologyKey: kubernetes.io/hostname
          labelSelector:
            matchLabels: {{- include "marchland.labels" . | nindent 14 }}
  {{- end }}
  containers:
    - {{- include "marchland.container" . | nindent 6 }}
      args: {{ concat (list "node") (default list $own.args) | toJson }}
      env:
        {{- if $isNode }}
        - name: POD_INDEX
          valueFrom:
            fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
        - name: MARCHLAND_ZONE
          valueFrom:
            fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}
        - {name: MARCHLAND_CONFIG, value: /etc/marchland/node-$(POD_INDEX).toml}
        - {name: MARCHLAND_DATA, value: "/data/{{ $own.folder }}"}
        - {name: MARCHLAND_PROFILE, value: /etc/marchland/admin.toml}
        {{- else }}
        - {name: MARCHLAND_CONFIG, value: /etc/marchland/edge.toml}
        {{- end }}
        {{- if $all.players.tlsSecret }}
        - {name: MARCHLAND_EDGE__TLS__CERTIFICATE, value: /etc/players/tls.crt}
        - {name: MARCHLAND_EDGE__TLS__KEY, value: /etc/players/tls.key}
        {{- end }}
        {{- include "marchland.env" . | indent 8 }}
      ports:
        - {name: grpc, containerPort: 7101}
        - {name: http, containerPort: 7201}
        - {name: ws, containerPort: 7301}
      # /healthz answers while a node opens its data, so there is no startup probe.
      livenessProbe:
        httpGet: {path: /healthz, port: http}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        httpGet: {path: /readyz, port: http}
        periodSeconds: 2
        timeoutSeconds: 2
      lifecycle:
        # Load balancers must drop the pod before SIGTERM sends its players back to them.
        preStop:
          sleep: {seconds: 5}
      resources: {{ toJson $own.resources }}
      volumeMounts:
        - {name: files, mountPath: /etc/marchland, readOnly: true}
        {{- if $isNode }}
        - {name: data, mountPath: /data}
        {{- end }}
        {{- if $all.players.tlsSecret }}
        - {name: players, mountPath: /etc/players, readOnly: true}
        {{- end }}
  volumes:
    - name: files
      secret: {secretName: {{ $all.name }}-{{ last . }}, defaultMode: 0440}
    {{- with $all.players.tlsSecret }}
    - name: players
      secret: {secretName: {{ quote . }}, defaultMode: 0440}
    {{- end }}
{{- end }}

{{/* Takes a section with `storage` and `storageClass`. */}}
{{- define "marchland.claim" -}}
accessModes: [ReadWriteOnce]
resources:
  requests: {storage: {{ .storage }}}
{{- with .storageClass }}
storageClassName: {{ quote . }}
{{- end }}
{{- end }}
