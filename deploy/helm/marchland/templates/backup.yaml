{{- if and .Values.backup.schedule (not .Values.backup.to) }}
{{- $backup := list . "backup" -}}
{{- include "marchland.requireEncryption" $backup -}}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ .Values.name }}-backups
  labels: {{- include "marchland.labels" $backup | nindent 4 }}
  annotations:
    helm.sh/resource-policy: keep
spec: {{- include "marchland.claim" .Values.backup | nindent 2 }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ .Values.name }}-backup
  labels: {{- include "marchland.labels" $backup | nindent 4 }}
spec:
  schedule: {{ quote .Values.backup.schedule }}
  suspend: {{ not (empty .Values.restore) }}
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 2
      activeDeadlineSeconds: 10800
      template:
        metadata:
          labels: {{- include "marchland.labels" $backup | nindent 12 }}
        spec:
          {{- include "marchland.pod" $backup | nindent 10 }}
          restartPolicy: Never
          containers:
            - {{- include "marchland.container" $backup | nindent 14 }}
              args: [admin, --profile=/etc/marchland, backup, --out=/backups/all,
                {{- range .Values.backup.encryptTo }} {{ printf "--encrypt-to=%s" . | quote }},{{ end }}
                "--keep={{ int64 .Values.backup.keep }}"]
              volumeMounts:
                - {name: profile, mountPath: /etc/marchland, readOnly: true}
                - {name: backups, mountPath: /backups}
          volumes:
            - name: backups
              persistentVolumeClaim: {claimName: {{ .Values.name }}-backups}
            - {{- include "marchland.profile" $backup | nindent 14 }}
{{- end }}
