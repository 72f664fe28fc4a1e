{{- if .Values.backup.to }}
{{- $name := include "kvorum.name" . }}
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ include "kvorum.backupName" . }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  schedule: {{ .Values.backup.schedule | quote }}
  # Only one process may back up to a place.
  concurrencyPolicy: Forbid
  {{- if not .Values.members }}
  suspend: true
  {{- end }}
  jobTemplate:
    spec:
      # Later jobs wait for this one, even if its pod never starts. `helm upgrade --reuse-values` does not know defaults that are new.
      activeDeadlineSeconds: {{ .Values.backup.deadlineSeconds | default 10800 | int }}
      backoffLimit: 2
      template:
        metadata:
          # Without the members' labels: services and budgets select by those.
          labels: { app.kubernetes.io/name: kvorum-backup, app.kubernetes.io/instance: {{ quote .Release.Name }} }
        spec:
          restartPolicy: Never
          {{- with .Values.backup.serviceAccount }}
          serviceAccountName: {{ quote . }}
          {{- end }}
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext: {{- include "kvorum.podSecurity" . | nindent 12 }}
          {{- with .Values.pullSecrets }}
          imagePullSecrets: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- range $field := list "nodeSelector" "tolerations" }}
          {{- with get $.Values $field }}
          {{ $field }}: {{- toYaml . | nindent 12 }}
          {{- end }}
          {{- end }}
          containers:
            - name: backup
              image: {{ include "kvorum.image" . }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              args:
                - backup
                - --url={{ empty .Values.tls.secret | ternary "http" "https" }}://{{ $name }}:7400
                - {{ printf "--to=%s" .Values.backup.to | quote }}
                - --keep={{ int .Values.backup.keep }}
                {{- with .Values.backup.keepHourly }}
                - --keep-hourly={{ int . }}
                {{- end }}
                {{- with .Values.backup.keepDaily }}
                - --keep-daily={{ int . }}
                {{- end }}
                {{- if .Values.tls.secret }}
                - --tls=/etc/kvorum/ca/ca.crt
                {{- end }}
                {{- with .Values.backup.encryptTo }}
                - --encrypt-to={{ join "," . }}
                {{- end }}
              {{- with .Values.backup.secret }}
              envFrom:
                - secretRef: { name: {{ quote . }} }
              {{- end }}
              securityContext: {{- include "kvorum.containerSecurity" . | nindent 16 }}
              resources: {{- include "kvorum.jobResources" . | nindent 16 }}
              volumeMounts:
                - { name: tmp, mountPath: /tmp }
                {{- if .Values.tls.secret }}
                - { name: ca, mountPath: /etc/kvorum/ca, readOnly: true }
                {{- end }}
          volumes:
            - { name: tmp, emptyDir: {} }
            {{- with .Values.tls.secret }}
            - { name: ca, secret: { secretName: {{ quote . }}, items: [{ key: ca.crt, path: ca.crt }] } }
            {{- end }}
{{- end }}
