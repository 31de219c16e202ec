{{/* Each of these takes a list of the root context and the component's name. */}}

{{- define "marchland.labels" -}}
app.kubernetes.io/name: marchland
app.kubernetes.io/instance: {{ (first .).Values.name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{- define "marchland.pod" -}}
{{- $place := get (first .).Values (eq (last .) "edges" | ternary "edges" "nodes") -}}
nodeSelector: {{ toJson $place.nodeSelector }}
tolerations: {{ toJson $place.tolerations }}
{{- $backup := (first .).Values.backup }}
{{- if and $backup.to $backup.serviceAccount (has (last .) (list "nodes" "restore")) }}
serviceAccountName: {{ quote $backup.serviceAccount }}
{{- end }}
{{- if eq (last .) "guard" }}
serviceAccountName: {{ (first .).Values.name }}-guard
{{- end }}
automountServiceAccountToken: {{ eq (last .) "guard" }}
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
{{- $all := (first .).Values }}
{{- if eq (last .) "edges" }}
resources: {{ toJson $all.edges.resources }}
{{- else if has (last .) (list "nodes" "restore") }}
resources: {{ toJson $all.nodes.resources }}
{{- else }}
{{- /* A quota may require limits, but a node's requests may not fit on a machine twice. */}}
{{- $small := dict "requests" (dict "cpu" "50m" "memory" "64Mi") }}
{{- $limits := pick (default dict $all.nodes.resources) "limits" }}
resources: {{ $all.toolResources | default (merge $small $limits) | toJson }}
{{- end }}
{{- end }}

{{- define "marchland.env" -}}
{{- range $name, $value := (first .).Values.env }}
- name: {{ $name }}
  value: {{ kindIs "string" $value | ternary $value (toJson $value) | quote }}
{{- end }}
{{- end }}

{{/* Continues `env` for a container that uses the backups' bucket. */}}
{{- define "marchland.bucket" -}}
{{- with (first .).Values.backup }}
{{- if .to }}
{{- if not (hasPrefix "s3://" .to) }}{{ fail "backup.to must be s3://BUCKET/PREFIX" }}{{ end }}
{{- include "marchland.requireEncryption" $ }}
  - {name: MARCHLAND_BACKUP__TO, value: {{ quote .to }}}
  - {name: MARCHLAND_BACKUP__EVERY, value: {{ .every | default "" | quote }}}
  - {name: MARCHLAND_BACKUP__ENCRYPT_TO, value: {{ join "," .encryptTo | quote }}}
{{- if .credentialsSecret }}
envFrom:
  - secretRef: {name: {{ .credentialsSecret }}}
{{- else if not .serviceAccount }}
{{- fail "backup.to needs backup.credentialsSecret or backup.serviceAccount" }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The volume with the operator's profile, without the nodes' keys. */}}
{{- define "marchland.profile" -}}
name: profile
secret:
  secretName: {{ (first .).Values.name }}-nodes
  defaultMode: 0440
  items:
    {{- range list "admin.toml" "admin.pem" "admin.key" "admin.token" "authority.pem" }}
    - {key: {{ . }}, path: {{ . }}}
    {{- end }}
{{- end }}

{{/* Not empty if the chart uses `safe-to-stop`. With --reuse-values, an earlier release lacks the value. */}}
{{- define "marchland.isGuarded" -}}
{{- $nodes := (first .).Values.nodes }}
{{- if and (ge (int $nodes.count) 3) (ne (toString $nodes.safeToStop) "false") }}yes{{ end }}
{{- end }}

{{/*
A checksum of the files that a server reads only at startup. Adding a node must not change it, so another node's
configuration counts only if it differs from the first node's in more than its identity and its list of members.
*/}}
{{- define "marchland.checksum" -}}
{{- $files := default dict (get (first .).Values (last .)).files }}
{{- $first := get $files (printf "node-%d.toml" (int (first .).Values.nodes.first)) }}
{{- $identity := `(?m)^(\[\[members\]\](\n.+)*|(node|join|invited|exists) = .*|\w+ = "node-\d+\.(pem|key)"|)\n` }}
{{- $parts := list $first (get $files "edge.toml") (get $files "accounts.key") }}
{{- range $name, $text := $files }}
{{- $settings := regexReplaceAll $identity $text "" }}
{{- if and (regexMatch `^node-\d+\.toml$` $name) (ne $settings (regexReplaceAll $identity $first "")) }}
{{- $parts = append $parts $text }}
{{- end }}
{{- end }}
{{- toJson $parts | sha256sum }}
{{- end }}

{{- define "marchland.isPlain" -}}
{{- $all := (first .).Values }}
{{- $isPlain := eq (toString $all.players.plainText) "true" }}
{{- if not (or $isPlain $all.players.tlsSecret $all.players.proxies (get $all.env "MARCHLAND_EDGE__PROXIES")) }}
{{- fail "passwords would travel in plain text: set players.tlsSecret, players.proxies or players.plainText=true" }}
{{- end }}
{{- $isPlain }}
{{- end }}

{{/* Fails if backups would be unencrypted by accident. With a bucket, the keys may be in the nodes' files. */}}
{{- define "marchland.requireEncryption" -}}
{{- $all := (first .).Values }}
{{- $first := get (default dict $all.nodes.files) (printf "node-%d.toml" (int $all.nodes.first)) }}
{{- $hasKeys := or $all.backup.encryptTo (and $all.backup.to (regexMatch `(?m)^encrypt_to = \[\s*["']` $first)) }}
{{- if not (or $hasKeys (eq (toString $all.backup.unencrypted) "true")) }}
{{- fail (print "backups would hold password hashes unencrypted: set backup.encryptTo to a public key from "
  "`marchland admin backup keygen`, or set backup.unencrypted=true") }}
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
    checksum/configuration: {{ include "marchland.checksum" . | quote }}
spec:
  {{- include "marchland.pod" . | nindent 2 }}
  terminationGracePeriodSeconds: 60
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
        {{- if not (hasKey $all.env "MARCHLAND_WORLD__EXISTS") }}
        # The guard creates this config map once the world runs. The kubelet reads it at each start of the container.
        - name: MARCHLAND_WORLD__EXISTS
          valueFrom:
            configMapKeyRef: {name: {{ $all.name }}-world, key: exists, optional: true}
        {{- end }}
        {{- else }}
        - {name: MARCHLAND_CONFIG, value: /etc/marchland/edge.toml}
        {{- end }}
        {{- if $all.players.tlsSecret }}
        - {name: MARCHLAND_EDGE__TLS__CERTIFICATE, value: /etc/players/tls.crt}
        - {name: MARCHLAND_EDGE__TLS__KEY, value: /etc/players/tls.key}
        {{- end }}
        {{- with $all.players.proxies }}
        - {name: MARCHLAND_EDGE__PROXIES, value: {{ join "," . | quote }}}
        {{- end }}
        - {name: MARCHLAND_PLAIN_TEXT, value: {{ include "marchland.isPlain" . | quote }}}
        {{- if and $isNode $all.backup.schedule }}
        - {name: MARCHLAND_BACKED_UP_WITHIN, value: {{ $all.backup.within | default "1d" | quote }}}
        {{- end }}
        {{- include "marchland.env" . | indent 8 }}
        {{- if $isNode }}{{ include "marchland.bucket" . | indent 6 }}{{ end }}
      ports:
        - {name: grpc, containerPort: 7101}
        - {name: http, containerPort: 7201}
        - {name: ws, containerPort: 7301}
      {{- if $isNode }}
      # A rollout stops the next pod as soon as this one is ready. A restart would not help, so this never gives up.
      startupProbe:
        {{- if include "marchland.isGuarded" . }}
        httpGet: {path: "/safe-to-stop/any?ready=true", port: http}
        {{- else }}
        httpGet: {path: /readyz, port: http}
        {{- end }}
        periodSeconds: 2
        timeoutSeconds: 10
        failureThreshold: 100000000
      {{- end }}
      livenessProbe:
        httpGet: {path: /healthz, port: http}
        periodSeconds: 10
        timeoutSeconds: 5
        failureThreshold: 6
      readinessProbe:
        {{- if $isNode }}
        # This must not depend on other nodes, as /readyz does. During a rollout, Kubernetes 1.37 deletes all unready
        # pods of the old revision at once.
        httpGet: {path: /healthz, port: http}
        timeoutSeconds: 5
        {{- else }}
        httpGet: {path: /readyz, port: http}
        timeoutSeconds: 2
        {{- end }}
        periodSeconds: 2
      lifecycle:
        # Load balancers must drop the pod before SIGTERM sends its players back to them.
        preStop:
          sleep: {seconds: 5}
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
