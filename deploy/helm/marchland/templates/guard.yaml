{{- $guard := list . "guard" -}}
{{- if and (include "marchland.isGuarded" $guard) (empty .Values.restore) -}}
# This pod shares the nodes' disruption budget, and uses it up by being unready while some node must not stop.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ .Values.name }}-guard
  labels: {{- include "marchland.labels" $guard | nindent 4 }}
spec:
  replicas: 1
  # A second ready pod would allow a second eviction.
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
          args: [admin, --profile=/etc/admin, node, safe-to-stop, --watch]
          readinessProbe:
            exec:
              command: [/bin/marchland, admin, --profile=/etc/admin, node, safe-to-stop]
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 1
          volumeMounts:
            - {name: profile, mountPath: /etc/admin, readOnly: true}
      volumes:
        - {{- include "marchland.profile" $guard | nindent 10 }}
{{- end }}
