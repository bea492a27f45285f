{{- if .Values.security.enabled }}
{{- $name := include "ottla.name" . }}
{{- $tls := .Values.security.tls }}
{{- $nodes := include "ottla.nodes" . | fromJsonArray }}
{{- $spec := dict "labels" (include "ottla.labels" (list . $name) | fromYaml) "users" list }}
{{- $tlsSecrets := list }}

{{- if eq $tls.source "certManager" }}
{{- range $nodes }}
{{- $addresses := list }}
{{- range .hosts }}{{ if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ end }}{{ end }}
{{- $names := .hosts }}
{{- range $addresses }}{{ $names = without $names . }}{{ end }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ .secret }}
  labels: {{ include "ottla.labels" (list $ $name) }}
spec:
  secretName: {{ .secret }}
  issuerRef: {{ toJson $tls.issuerRef }}
  commonName: broker-{{ .id }}
  dnsNames: {{ toJson $names }}
  ipAddresses: {{ toJson $addresses }}
  # Proves the broker's id to the other brokers.
  uris: ["urn:ottla:{{ include "ottla.cluster" $ }}:broker:{{ .id }}"]
  usages: [digital signature, server auth, client auth]
  duration: {{ mul $tls.days 24 }}h
  privateKey: { algorithm: ECDSA, size: 256, rotationPolicy: Always }
{{- end }}
{{- end }}

{{- if eq $tls.source "generated" }}
{{- $_ := set $spec "tls" (dict "cluster" (include "ottla.cluster" .) "authority" (printf "%s-authority" $name) "ca" (printf "%s-ca" $name) "days" $tls.days "nodes" $nodes) }}
{{- $tlsSecrets = list $spec.tls.authority $spec.tls.ca }}
{{- range $nodes }}{{ $tlsSecrets = append $tlsSecrets .secret }}{{ end }}
{{- $renew := printf "%s-renew" $name }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $tlsSecrets "verbs" (list "get" "patch") }}
{{- include "ottla.account" (list . $renew (list $rule) dict) }}
---
apiVersion: batch/v1
kind: CronJob
metadata:
  name: {{ $renew }}
  labels: {{ include "ottla.labels" (list . $renew) }}
spec:
  schedule: "17 3 * * *"
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: 1
  jobTemplate:
    spec: {{- include "ottla.credentialsJob" (list . $renew $spec) | nindent 6 }}
{{- end }}

{{- $secrets := $tlsSecrets }}
{{- range $user, $login := include "ottla.users" . | fromJson }}{{ if $login.generated }}
{{- $_ := set $spec "users" (append $spec.users (dict "secret" $login.secret "username" $user)) }}
{{- $secrets = append $secrets $login.secret }}
{{- end }}{{ end }}
{{- if $secrets }}
{{- $job := printf "%s-credentials" $name }}
{{- $events := "pre-install,pre-upgrade,pre-rollback" }}
{{- $own := dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $secrets "verbs" (list "get" "patch") }}
{{- $create := dict "apiGroups" (list "") "resources" (list "secrets") "verbs" (list "create") }}
{{- include "ottla.account" (list . $job (list $own $create) (include "ottla.hook" (list $events 0) | fromJson)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $job }}
  labels: {{ include "ottla.labels" (list . $job) }}
  annotations: {{ include "ottla.hook" (list $events 1) }}
spec: {{- include "ottla.credentialsJob" (list . $job $spec) | nindent 2 }}
{{- end }}
{{- end }}

{{- define "ottla.credentialsJob" -}}
backoffLimit: 2
activeDeadlineSeconds: 900
template:
  metadata:
    labels: {{ include "ottla.labels" (initial .) }}
  spec:
    {{- include "ottla.pod" (first .) | nindent 4 }}
    serviceAccountName: {{ index . 1 }}
    restartPolicy: Never
    containers:
      - {{ include "ottla.task" (list (first .) "credentials" (last .)) | indent 8 | trim }}
{{- end }}
