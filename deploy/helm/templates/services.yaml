{{- $name := include "kvorum.name" . }}
# For clients: any member that takes requests.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  selector: {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 7400, targetPort: http }
    - { name: peers, port: 7401, targetPort: peers }
    {{- if .Values.dynamodb }}
    - { name: dynamodb, port: 7402, targetPort: dynamodb }
    {{- end }}
---
# Gives each member a name. Members find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - { name: http, port: 7400, targetPort: http }
    - { name: peers, port: 7401, targetPort: peers }
{{- if not .Values.restore.from }}
---
# Kubernetes may evict one member at a time: a quorum of each key's owners remains.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  podMetricsEndpoints:
    - port: http
      path: /metrics
      {{- if .Values.tls.secret }}
      scheme: https
      tlsConfig:
        serverName: localhost
        ca: { secret: { name: {{ quote .Values.tls.secret }}, key: ca.crt } }
      {{- end }}
      {{- with .Values.auth.secret }}
      authorization: { credentials: { name: {{ quote . }}, key: token } }
      {{- end }}
{{- end }}
