{{- define "odradek.generatedSecretName" -}}
{{ include "odradek.name" . }}-credentials
{{- end }}

{{/*
Not empty if Helm renders without a cluster, as `helm template` does. Every namespace has the first object. The second
is for a namespace that Helm has yet to create.
*/}}
{{- define "odradek.isOffline" -}}
{{ if not (or (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (lookup "v1" "Namespace" "" "default")) }}true{{ end }}
{{- end }}

{{/*
Not empty if the chart makes the passwords: for a new cluster whose values say nothing about authentication, and from
then on. A cluster that was installed without SASL stays so, because its nodes cannot change one at a time.
Each lookup is a request to the API server, so the result is kept in .Release for the other templates.
*/}}
{{- define "odradek.generatesPasswords" -}}
{{- $v := .Values }}
{{- $secret := include "odradek.generatedSecretName" . }}
{{- if not (or $v.sasl.secretName (eq (toString $v.sasl.enabled) "false")) }}
{{- if not (hasKey .Release $secret) }}
{{- $namespace := .Release.Namespace }}
{{- $isInstalled := lookup "v1" "ConfigMap" $namespace (include "odradek.name" .) }}
{{- $isChosen := or (eq $v.tls.clientAuth "required") $v.external.allowUnauthenticated }}
{{- $_ := set .Release $secret (or (lookup "v1" "Secret" $namespace $secret) (not (or $isInstalled $isChosen))) }}
{{- end }}
{{- if get .Release $secret }}true{{ end }}
{{- end }}
{{- end }}

{{/* The Secret with the passwords; empty without SASL. */}}
{{- define "odradek.saslSecret" -}}
{{ if include "odradek.generatesPasswords" . }}{{ include "odradek.generatedSecretName" . }}{{ else }}{{ .Values.sasl.secretName }}{{ end }}
{{- end }}

{{/* The users of client-passwords, separated by commas. */}}
{{- define "odradek.saslUsers" -}}
{{ if include "odradek.generatesPasswords" . }}admin{{ else }}{{ join "," .Values.sasl.users }}{{ end }}
{{- end }}

{{/* The users to which the values give a password, separated by spaces. */}}
{{- define "odradek.passwordUsers" -}}
{{- $users := include "odradek.saslUsers" . | splitList "," }}
{{- range (.Values.provisioning).documents }}
{{- if and (eq (toString .kind) "KafkaUser") (eq (toString ((.spec).authentication).type) "scram-sha-512") }}
{{- $users = append $users (.metadata).name }}
{{- end }}
{{- end }}
{{- compact $users | uniq | sortAlpha | join " " }}
{{- end }}
