{{/* A StatefulSet's name, with its suffix, may have 52 characters. */}}
{{- define "odradek.name" -}}
{{- $chart := .Values.nameOverride | default "odradek" -}}
{{- $name := .Values.fullnameOverride | default (contains $chart .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $chart)) -}}
{{- if or (gt (len $name) 41) (not (regexMatch "^[a-z][a-z0-9-]*$" $name)) -}}
{{- fail (printf "The name %s must begin with a letter, and have no dot and at most 41 characters: choose another release name, or set fullnameOverride." $name) -}}
{{- end -}}
{{- $name -}}
{{- end }}

{{/* For objects outside any namespace. A namespace has no dot, so the name is unique. */}}
{{- define "odradek.globalName" -}}
{{ include "odradek.name" . }}.{{ .Release.Namespace }}
{{- end }}

{{- define "odradek.peerDomain" -}}
{{ include "odradek.name" . }}-nodes.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end }}

{{/* Not random, so that it is the same in every upgrade, reinstall and `helm template`. */}}
{{- define "odradek.clusterId" -}}
{{ .Values.clusterId | default (printf "%sA" (include "odradek.globalName" . | sha256sum | trunc 21)) }}
{{- end }}

{{/* A parent chart may install this one twice, under two names. */}}
{{- define "odradek.selector" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default .Values.fullnameOverride | default "odradek" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end }}

{{- define "odradek.labels" -}}
{{ include "odradek.selector" . }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end }}

{{/* The port of the Service that clients bootstrap from. */}}
{{- define "odradek.clientPort" -}}
{{ ((.Values.service).ports).client | default 9092 | int }}
{{- end }}

{{/* The components that have pods, separated by spaces. */}}
{{- define "odradek.components" -}}
broker{{ if .Values.controllers.separate }} controller{{ end }}
{{- end }}

{{/* Not empty if the cluster can lose a node at all. */}}
{{- define "odradek.isRedundant" -}}
{{ if and (ge (int .Values.brokers.replicas) 3) (ge (int .Values.controllers.count) 3) }}true{{ end }}
{{- end }}

{{/* How clients outside Kubernetes reach the brokers; empty if they do not. */}}
{{- define "odradek.externalMode" -}}
{{ if .Values.external.enabled }}{{ .Values.external.mode | default "perBroker" }}{{ end }}
{{- end }}

{{/* Identifies one update. A Job cannot be changed, so each update has one of its own. */}}
{{- define "odradek.rollout" -}}
{{ list .Values .Chart.Version (.Files.Get "files/rollout.mjs") | toJson | sha256sum | trunc 8 }}
{{- end }}
