{{- /* A lost cluster comes back in two steps (docs/guide/deployment.md#recover-a-lost-cluster): first the volumes, while there are no members, then the members. */}}
{{- if .Values.restore.from }}
{{- $name := include "kvorum.name" . }}
{{- if .Values.members }}{{ fail "set members=0 while the volumes are restored: members must not start before" }}{{ end }}
{{- if lt (len .Values.restore.label) 16 }}{{ fail "restore.label is missing: a new random text of 16 characters or more, such as that of openssl rand -hex 16" }}{{ end }}
{{- range $i := until (int .Values.restore.members) }}
{{- $member := printf "%s-%d" $name $i }}
---
# The member's volume, as the StatefulSet would name it. It stays when the restore is over.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: data-{{ $member }}
  labels: {{- include "kvorum.selector" $ | nindent 4 }}
  annotations: { helm.sh/resource-policy: keep }
spec: {{- include "kvorum.claim" $ | nindent 2 }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $member }}-restore
  labels: {{- include "kvorum.labels" $ | nindent 4 }}
spec:
  backoffLimit: 3
  template:
    metadata:
      # The members' labels, so that rules which keep members apart keep these pods apart, too.
      labels: {{- include "kvorum.selector" $ | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- with $.Values.backup.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{- include "kvorum.podSecurity" $ | nindent 8 }}
      {{- with $.Values.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "kvorum.placement" $ | nindent 6 }}
      containers:
        - name: restore
          image: {{ include "kvorum.image" $ }}
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args:
            - restore
            - {{ printf "--from=%s" $.Values.restore.from | quote }}
            - --member={{ $member }}
            - --data=/data/kvorum
            - {{ printf "--new-cluster=%s" $.Values.restore.label | quote }}
            {{- with $.Values.restore.at }}
            - --at={{ . }}
            {{- end }}
            {{- if $.Values.restore.key }}
            - --key=/etc/kvorum/key/backup.key
            {{- end }}
          {{- with $.Values.backup.secret }}
          envFrom:
            - secretRef: { name: {{ quote . }} }
          {{- end }}
          securityContext: {{- include "kvorum.containerSecurity" $ | nindent 12 }}
          resources: {{- include "kvorum.jobResources" $ | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if $.Values.restore.key }}
            - { name: key, mountPath: /etc/kvorum/key, readOnly: true }
            {{- end }}
      volumes:
        - { name: data, persistentVolumeClaim: { claimName: data-{{ $member }} } }
        - { name: tmp, emptyDir: {} }
        {{- with $.Values.restore.key }}
        - { name: key, secret: { secretName: {{ quote . }}, defaultMode: 0440 } }
        {{- end }}
{{- end }}
{{- end }}
