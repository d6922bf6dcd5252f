{{- include "odradek.check" . -}}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "odradek.name" . }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "odradek.labels" . | nindent 4 }}
data:
  # The job before the next upgrade still sees this value, and so knows whether the cluster shrinks.
  broker-replicas: {{ int .Values.brokers.replicas | quote }}
  # Likewise, it knows which users are removed.
  users: {{ include "odradek.passwordUsers" . | quote }}
  fixed-values.json: {{ include "odradek.fixedValues" . | quote }}
  server.properties: |
    {{- include "odradek.serverProperties" . | nindent 4 }}
  client.properties: |
    {{- include "odradek.clientProperties" . | nindent 4 }}
  {{- (.Files.Glob "files/*").AsConfig | nindent 2 }}
