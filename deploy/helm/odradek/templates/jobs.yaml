{{- $v := .Values }}
{{- $name := include "odradek.name" . }}
{{- $controllerIds := list }}
{{- if $v.controllers.separate }}{{ $controllerIds = untilStep 1000 (add 1000 $v.controllers.count | int) 1 }}{{ end }}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace (printf "%s-broker" $name) }}
{{- /* An upgrade that removes no broker and checks nothing must work while the cluster is down. */}}
{{- $mayShrink := or (not $installed) (gt (dig "spec" "replicas" 0 $installed | int) (int $v.brokers.replicas)) }}
{{- $users := include "odradek.passwordUsers" . }}
{{- $changesUsers := ne $users (lookup "v1" "ConfigMap" .Release.Namespace $name | default dict | dig "data" "users" $users) }}
{{- $checks := and $v.safeToStop.beforeUpgrade (include "odradek.isRedundant" .) }}
{{- range $hook := list "pre-upgrade" "post-upgrade" "pre-rollback" "post-rollback" }}
{{- $when := hasPrefix "pre" $hook | ternary "before" "after" }}
{{- /* A rollback runs the hooks of this revision later, when the cluster may be larger. */}}
{{- if or $mayShrink $changesUsers $v.safeToStop.beforeUpgrade (hasSuffix "rollback" $hook) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-{{ $when }}-{{ splitList "-" $hook | last }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
  annotations:
    helm.sh/hook: {{ $hook }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 0
  template:
    metadata:
      labels: {{ merge (include "odradek.selector" $ | fromYaml) $v.podLabels | toJson }}
    spec:
      {{- include "odradek.podBasics" $ | nindent 6 }}
      restartPolicy: Never
      {{- include "odradek.jobPlacement" $ | nindent 6 }}
      containers:
        - name: odradek
          {{- include "odradek.containerBasics" $ | nindent 10 }}
          # Argo CD also runs this job before the first install, when there is no ConfigMap.
          command: [sh, -c, "[ ! -e /etc/odradek/chart/pod.sh ] || exec sh /etc/odradek/chart/pod.sh {{ $when }}-upgrade"]
          resources:
            requests: { cpu: 100m, memory: 128Mi }
          env:
            {{- include "odradek.commandEnv" $ | nindent 12 }}
            - { name: BROKER_REPLICAS, value: {{ quote $v.brokers.replicas }} }
            - { name: PASSWORD_USERS, value: {{ quote $users }} }
            - { name: CONTROLLER_IDS, value: {{ join " " $controllerIds | quote }} }
            {{- if and $checks (eq $hook "pre-upgrade") }}
            - { name: CHECK_SECONDS, value: {{ quote $v.safeToStop.beforeUpgradeSeconds }} }
            {{- end }}
          volumeMounts:
            {{- include "odradek.mounts" $ | nindent 12 }}
      volumes:
        {{- include "odradek.volumes" $ | nindent 8 }}
        - { name: chart, configMap: { name: {{ $name }}, optional: true } }
{{- end }}
{{- end }}
