{{- $name := include "kvorum.name" . }}
{{- $scheme := empty .Values.tls.secret | ternary "HTTP" "HTTPS" }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{- include "kvorum.labels" . | nindent 4 }}
spec:
  replicas: {{ .Values.members }}
  serviceName: {{ $name }}-members
  # New members look for each other, so they must start together. Kubernetes then restarts a pod even while another is down: pre-stop.mjs waits.
  podManagementPolicy: Parallel
  minReadySeconds: 5
  selector:
    matchLabels: {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      # Without the chart's version: a new one alone restarts nothing.
      labels: {{- include "kvorum.selector" . | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $name }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ int .Values.leaveSeconds }}
      securityContext: {{- include "kvorum.podSecurity" . | nindent 8 }}
      {{- with .Values.pullSecrets }}
      imagePullSecrets: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- include "kvorum.placement" . | nindent 6 }}
      initContainers:
        # The folder of a member that has left is of no use. When the cluster grows again, the new member needs an empty one.
        - name: clear-left
          image: {{ include "kvorum.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [sh, -c, "if [ -e /data/kvorum/LEFT ]; then rm -rf /data/kvorum; fi"]
          securityContext: {{- include "kvorum.containerSecurity" . | nindent 12 }}
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
      containers:
        - name: kvorum
          image: {{ include "kvorum.image" . }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{- include "kvorum.containerSecurity" . | nindent 12 }}
          ports:
            - { name: http, containerPort: 7400 }
            - { name: peers, containerPort: 7401 }
            {{- if .Values.dynamodb }}
            - { name: dynamodb, containerPort: 7402 }
            {{- end }}
          env:
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            {{- include "kvorum.settings" . | trim | nindent 12 }}
            - { name: STATEFUL_SET, value: {{ $name }} }
            {{- if .Values.auth.secret }}
            - { name: TOKEN_FILE, value: /etc/kvorum/auth/token }
            {{- end }}
          lifecycle:
            preStop:
              exec: { command: [node, /usr/lib/kvorum/pre-stop.mjs, /proc/1/fd/2] }
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            periodSeconds: 1
            failureThreshold: 600
            terminationGracePeriodSeconds: 30
          readinessProbe:
            httpGet: { path: /health/ready, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            failureThreshold: 2
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
            # A member that hangs ignores SIGTERM. Without this line it would have all of leaveSeconds.
            terminationGracePeriodSeconds: 30
          resources: {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: tmp, mountPath: /tmp }
            {{- if .Values.tls.secret }}
            - { name: tls, mountPath: /etc/kvorum/tls, readOnly: true }
            {{- end }}
            {{- if .Values.auth.secret }}
            - { name: auth, mountPath: /etc/kvorum/auth, readOnly: true }
            {{- end }}
      volumes:
        - { name: tmp, emptyDir: {} }
        {{- if .Values.tls.secret }}
        - { name: tls, secret: { secretName: {{ quote .Values.tls.secret }}, defaultMode: 0440 } }
        {{- end }}
        {{- with .Values.auth.secret }}
        # The token is made when the cluster runs. Kubernetes then brings it to the pods that are there already.
        - { name: auth, secret: { secretName: {{ quote . }}, items: [{ key: token, path: token }], optional: true, defaultMode: 0440 } }
        {{- end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec: {{- include "kvorum.claim" . | nindent 8 }}
