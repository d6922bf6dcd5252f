{{- /* Helm renders this file first, and the others would trip over the shapes of those values. */}}
{{- include "odradek.checkBitnami" . }}
{{- $v := .Values }}
{{- $name := include "odradek.name" . }}
{{- range $component := include "odradek.components" . | splitList " " }}
{{- $isBroker := eq $component "broker" }}
{{- $own := $isBroker | ternary $v.brokers $v.controllers }}
{{- $selector := set (include "odradek.selector" $ | fromYaml) "app.kubernetes.io/component" $component }}
{{- $className := $own.storage.className | default ($v.global).defaultStorageClass | default ($v.global).storageClass | default "" }}
{{- $storage := dict "className" $className "size" $own.storage.size | toJson }}
{{- $installed := lookup "apps/v1" "StatefulSet" $.Release.Namespace (printf "%s-%s" $name $component) }}
{{- if ne $storage (dig "metadata" "annotations" "odradek/storage" $storage $installed) }}
{{- fail (printf "Kubernetes cannot change %ss.storage of a StatefulSet. Resize its claims, run kubectl delete statefulset %s-%s --cascade=orphan, and upgrade again." $component $name $component) }}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}-{{ $component }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
  annotations:
    odradek/storage: {{ quote $storage }}
    odradek/rollout: {{ include "odradek.rollout" $ | quote }}
spec:
  replicas: {{ $isBroker | ternary $v.brokers.replicas $v.controllers.count }}
  serviceName: {{ $name }}-nodes
  # No node is ready before a majority of the voters runs. Updates still replace one pod at a time.
  podManagementPolicy: Parallel
  {{- if eq (toString $v.safeToStop.brokenPodsFirst) "false" }}
  # No job would end the pause that an earlier update may have left.
  updateStrategy: { type: RollingUpdate }
  {{- else }}
  # updateStrategy is left out, so that applying this does not undo the pause of files/rollout.mjs.
  {{- end }}
  selector:
    matchLabels: {{ toJson $selector }}
  template:
    metadata:
      labels: {{ merge (dict "odradek/node" "true") $selector $v.podLabels | toJson }}
      annotations: {{ merge (dict "odradek/settings" (include "odradek.serverProperties" $ | sha256sum)) $v.podAnnotations | toJson }}
    spec:
      {{- include "odradek.podBasics" $ | nindent 6 }}
      serviceAccountName: {{ $name }}
      # The wait for safe-to-stop, and then the controlled shutdown.
      terminationGracePeriodSeconds: {{ add $v.safeToStop.waitSeconds 300 }}
      nodeSelector: {{ toJson $own.nodeSelector }}
      tolerations: {{ toJson $own.tolerations }}
      {{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $selector) }}
      affinity:
        {{- range $kind, $rules := $v.affinity }}
        {{ $kind }}: {{ toJson $rules }}
        {{- end }}
        {{- if not (hasKey ($v.affinity | default dict) "podAntiAffinity") }}
        podAntiAffinity:
          {{- if eq $own.antiAffinity "required" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ toJson $term }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: {{ toJson $term }} }]
          {{- end }}
        {{- end }}
      topologySpreadConstraints:
        - topologyKey: {{ quote $v.racks.nodeLabel }}
          maxSkew: 1
          whenUnsatisfiable: {{ $v.racks.enabled | ternary "DoNotSchedule" "ScheduleAnyway" }}
          labelSelector: { matchLabels: {{ toJson $selector }} }
      {{- if and $isBroker $v.racks.enabled }}
      initContainers:
        - name: rack
          {{- include "odradek.containerBasics" $ | nindent 10 }}
          command: [odradek, /etc/odradek/chart/rack.mjs]
          resources: {{ toJson $own.resources }}
          env:
            - { name: BUN_BE_BUN, value: "1" }
            - { name: NODE_LABEL, value: {{ quote $v.racks.nodeLabel }} }
            - name: NODE_NAME
              valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
          volumeMounts:
            {{- include "odradek.mounts" $ | nindent 12 }}
            - { name: api, mountPath: /etc/odradek/api, readOnly: true }
      {{- end }}
      containers:
        - name: odradek
          {{- include "odradek.containerBasics" $ | nindent 10 }}
          command: [sh, /etc/odradek/chart/pod.sh, start]
          resources: {{ toJson $own.resources }}
          env:
            {{- include "odradek.nodeEnv" (dict "root" $ "component" $component) | nindent 12 }}
          ports:
            - { name: controller, containerPort: 9093 }
            {{- if $isBroker }}
            - { name: client, containerPort: 9092 }
            - { name: internal, containerPort: 9094 }
            {{- if $v.external.enabled }}
            - { name: external, containerPort: 9095 }
            {{- end }}
            {{- if $v.console.enabled }}
            - { name: http, containerPort: 8092 }
            {{- end }}
            {{- end }}
            {{- if $v.metrics.enabled }}
            - { name: metrics, containerPort: 9404 }
            {{- end }}
          # Log recovery and the wait for a quorum may take an hour.
          startupProbe:
            exec: { command: [sh, /etc/odradek/chart/pod.sh, alive] }
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 1800
          livenessProbe:
            exec: { command: [sh, /etc/odradek/chart/pod.sh, alive] }
            periodSeconds: 20
            timeoutSeconds: 10
          readinessProbe:
            exec: { command: [sh, /etc/odradek/chart/pod.sh, ready] }
            periodSeconds: 5
            timeoutSeconds: 60
          {{- if include "odradek.isRedundant" $ }}
          lifecycle:
            preStop:
              exec: { command: [sh, /etc/odradek/chart/pod.sh, before-stop] }
          {{- end }}
          volumeMounts:
            {{- include "odradek.mounts" $ | nindent 12 }}
            - { name: data, mountPath: /data }
            {{- range $v.extraVolumeMounts }}
            - {{ toJson . }}
            {{- end }}
      volumes:
        {{- include "odradek.volumes" $ | nindent 8 }}
        - { name: chart, configMap: { name: {{ $name }} } }
        {{- range $v.extraVolumes }}
        - {{ toJson . }}
        {{- end }}
        {{- if and $isBroker $v.racks.enabled }}
        - name: api
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata: { name: data }
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $className }}
        {{- /* In Bitnami's charts, "-" turns dynamic provisioning off. */}}
        storageClassName: {{ eq . "-" | ternary "" . | quote }}
        {{- end }}
        resources: { requests: { storage: {{ $own.storage.size }} } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}-{{ $component }}
  namespace: {{ quote $.Release.Namespace }}
  labels: {{- include "odradek.labels" $ | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ toJson $selector }}
{{- end }}
