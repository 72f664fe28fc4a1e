{{/* A value of `settings` as a node reads it. Helm holds numbers as floats, and only toJson prints 4194304 without an exponent. */}}
{{- define "kvorum.setting" -}}
{{- if kindIs "string" . }}{{ . }}{{ else if kindIs "slice" . }}{{ join "," . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* The settings of a member as variables, each of them once: `settings` replaces what the chart chose, and adds to its http-hosts. */}}
{{- define "kvorum.settings" -}}
{{- $name := include "kvorum.name" . }}
{{- $service := printf "%s.%s" $name .Release.Namespace }}
{{- $all := dict
  "name" "$(POD_NAME)"
  "advertise" (printf "$(POD_NAME).%s-members.%s.svc:7401" $name .Release.Namespace)
  "seeds" (include "kvorum.seeds" .)
  "http-hosts" (printf "%s,%s.svc,%s.svc.cluster.local" $service $service $service)
  "log-format" "json"
  "drain" (printf "%ds" (int .Values.drainSeconds)) }}
{{- if .Values.zones.fromNodes }}
{{- $_ := set $all "zone" (dict "fieldRef" (dict "fieldPath" "metadata.labels['topology.kubernetes.io/zone']")) }}
{{- end }}
{{- if .Values.dynamodb }}
{{- $_ := set $all "dynamodb" "0.0.0.0:7402" }}
{{- end }}
{{- if .Values.insecure }}
{{- $_ := set $all "insecure" "true" }}
{{- else if not (and .Values.auth.secret .Values.tls.secret) }}
{{- fail "give auth.secret and tls.secret (docs/guide/deployment.md#kubernetes), or insecure=true for a cluster that everybody may use" }}
{{- end }}
{{- with .Values.auth.secret }}
{{- $_ := set $all "auth" "true" }}
{{- $_ := set $all "join-token" (dict "secretKeyRef" (dict "name" . "key" "join-token")) }}
{{- /* For commands that are run with kubectl exec. */}}
{{- $_ := set $all "token" (dict "secretKeyRef" (dict "name" . "key" "token" "optional" true)) }}
{{- end }}
{{- if .Values.tls.secret }}
{{- $_ := set $all "tls" "/etc/kvorum/tls" }}
{{- end }}
{{- range $setting, $value := .Values.settings }}
{{- $text := include "kvorum.setting" $value }}
{{- if eq $setting "http-hosts" }}{{ $text = list (get $all $setting) $text | compact | join "," }}{{ end }}
{{- $_ := set $all $setting $text }}
{{- end }}
{{- range $setting, $value := $all }}
- { name: KVORUM_{{ $setting | replace "-" "_" | upper }}, {{ kindIs "map" $value | ternary "valueFrom" "value" }}: {{ toJson $value }} }
{{- end }}
{{- end }}
