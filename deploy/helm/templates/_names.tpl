{{/* The name of everything: the release's, with the chart's if it is not in it. A member is named like its pod: NAME-0. */}}
{{- define "kvorum.name" -}}
{{- $release := replace "." "-" .Release.Name }}
{{- if contains "kvorum" $release }}{{ $release | trunc 50 | trimSuffix "-" }}{{ else }}{{ printf "%s-kvorum" ($release | trunc 43 | trimSuffix "-") }}{{ end }}
{{- end }}

{{/* The name of a CronJob has at most 52 characters. The hash keeps apart releases whose names differ in what is cut. */}}
{{- define "kvorum.backupName" -}}
{{- $name := include "kvorum.name" . }}
{{- if gt (len $name) 45 }}{{ $name = printf "%s-%s" ($name | trunc 38 | trimSuffix "-") (sha256sum $name | trunc 6) }}{{ end }}
{{- $name }}-backup
{{- end }}

{{- define "kvorum.selector" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "kvorum.labels" -}}
{{ include "kvorum.selector" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ printf "%s-%s" .Chart.Name .Chart.Version }}
{{- end }}

{{- define "kvorum.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}
{{- end }}

{{/* The first three members at most: later changes of their number then restart none of them. */}}
{{- define "kvorum.seeds" -}}
{{- $name := include "kvorum.name" . }}
{{- $seeds := list }}
{{- range $i := until (int (min 3 (max 1 .Values.members))) }}{{ $seeds = append $seeds (printf "%s-%d.%s-members.%s.svc:7401" $name $i $name $.Release.Namespace) }}{{ end }}
{{- join "," $seeds }}
{{- end }}

{{- define "kvorum.containerSecurity" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: { drop: [ALL] }
{{- end }}

{{- define "kvorum.podSecurity" -}}
runAsNonRoot: true
runAsUser: 10001
runAsGroup: 10001
fsGroup: 10001
fsGroupChangePolicy: OnRootMismatch
seccompProfile: { type: RuntimeDefault }
{{- end }}

{{/* Where members run. A volume stays where its first pod ran, so the jobs that restore volumes run there, too. */}}
{{- define "kvorum.placement" -}}
topologySpreadConstraints:
  {{- range $key := list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
  - topologyKey: {{ $key }}
    maxSkew: 1
    whenUnsatisfiable: ScheduleAnyway
    labelSelector:
      matchLabels: {{- include "kvorum.selector" $ | nindent 8 }}
  {{- end }}
{{- range $field := list "nodeSelector" "tolerations" "affinity" }}
{{- with get $.Values $field }}
{{ $field }}: {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}

{{- define "kvorum.jobResources" -}}
{{ .Values.backup.resources | default .Values.resources | toYaml }}
{{- end }}

{{- define "kvorum.claim" -}}
accessModes: [ReadWriteOnce]
{{- with .Values.storage.class }}
storageClassName: {{ quote . }}
{{- end }}
resources: { requests: { storage: {{ .Values.storage.size }} } }
{{- end }}
