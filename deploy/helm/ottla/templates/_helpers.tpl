{{- define "ottla.name" -}}
{{- .Values.fullnameOverride | default (ternary .Release.Name (printf "%s-ottla" .Release.Name) (contains "ottla" .Release.Name)) -}}
{{- end }}

{{/* Takes (list $ NAME). A StatefulSet's selector cannot change, and that of release 0.2.0 has only the
name label. Each kind of pod therefore has a name of its own. */}}
{{- define "ottla.labels" -}}
{ app.kubernetes.io/name: {{ index . 1 }}, app.kubernetes.io/part-of: {{ include "ottla.name" (first .) }} }
{{- end }}

{{/* A number from a values file is a float, which Go would print as 6.048e+08. */}}
{{- define "ottla.text" -}}
{{- if and (kindIs "float64" .) (eq (floor .) .) }}{{ printf "%.0f" . }}{{ else }}{{ . }}{{ end -}}
{{- end }}

{{/* The StatefulSets, as a JSON list. */}}
{{- define "ottla.pools" -}}
{{- $name := include "ottla.name" . }}
{{- $v := .Values }}
{{- $pools := list (dict "role" "broker" "name" $name "service" (printf "%s-brokers" $name) "firstId" 1 "replicas" $v.replicas "slots" $v.security.tls.maxBrokers "resources" $v.resources "storage" $v.storage) }}
{{- with $v.controllers }}{{ if .replicas }}
{{- $pools = append $pools (dict "role" "controller" "name" (printf "%s-controller" $name) "service" (printf "%s-controllers" $name) "firstId" 1001 "replicas" .replicas "slots" .replicas "resources" .resources "storage" .storage) }}
{{- end }}{{ end }}
{{- toJson $pools }}
{{- end }}

{{/* Not empty if the cluster has no logins, and the values do not say whether it has a NetworkPolicy. */}}
{{- define "ottla.hasDefaultPolicy" -}}
{{- if not (or .Values.security.enabled (kindIs "bool" .Values.networkPolicy.enabled)) }}true{{ end }}
{{- end }}

{{- define "ottla.votersCount" -}}
{{- .Values.controllers.replicas | default .Values.voters | default (ternary 3 1 (ge (int .Values.replicas) 3)) -}}
{{- end }}

{{- define "ottla.voters" -}}
{{- $pool := include "ottla.pools" . | fromJsonArray | last }}
{{- range $i := until (include "ottla.votersCount" . | int) }}
{{- if $i }},{{ end }}{{ add $pool.firstId $i }}@{{ $pool.name }}-{{ $i }}.{{ $pool.service }}:9392
{{- end }}
{{- end }}

{{/* Takes (list $ POOL). A selector of the pool's voters, or nothing if it has fewer than two. */}}
{{- define "ottla.voterSelector" -}}
{{- $ := first . }}{{ $pool := last . }}
{{- $count := include "ottla.votersCount" $ | int }}
{{- if and (gt $count 1) (eq $pool.name (include "ottla.pools" $ | fromJsonArray | last).name) }}
{{- $pods := list }}
{{- range until $count }}{{ $pods = append $pods (printf "%s-%d" $pool.name .) }}{{ end -}}
{ matchExpressions: [{ key: statefulset.kubernetes.io/pod-name, operator: In, values: [{{ join ", " $pods }}] }] }
{{- end }}
{{- end }}

{{/* Takes (list $ HOST NAMESPACE). The four forms of a name in the cluster's DNS, with commas. */}}
{{- define "ottla.dnsNames" -}}
{{- $host := index . 1 }}{{ $in := printf "%s.%s" $host (index . 2) }}
{{- $host }},{{ $in }},{{ $in }}.svc,{{ $in }}.svc.{{ (first .).Values.clusterDomain }}
{{- end }}

{{- define "ottla.externalHost" -}}
{{- .Values.external.host | default (ternary "localhost" "" (eq .Values.external.type "PortForward")) -}}
{{- end }}

{{/* The cluster's name in the brokers' certificates. */}}
{{- define "ottla.cluster" -}}
{{ include "ottla.name" . }}_{{ .Release.Namespace }}
{{- end }}

{{/* The id, the Secret and the certificate's names of every node, as a JSON list. */}}
{{- define "ottla.nodes" -}}
{{- $name := include "ottla.name" . }}
{{- $nodes := list }}
{{- range $pool := include "ottla.pools" . | fromJsonArray }}
{{- range $i := until (int $pool.replicas) }}
{{- $hosts := list }}
{{- range list (printf "%s-%d.%s" $pool.name $i $pool.service) $pool.service $name }}
{{- $hosts = include "ottla.dnsNames" (list $ . $.Release.Namespace) | splitList "," | concat $hosts }}
{{- end }}
{{- $external := include "ottla.externalHost" $ | replace "{ordinal}" (toString $i) }}
{{- $hosts = concat $hosts (list "localhost" "127.0.0.1" $external) $.Values.security.tls.extraHosts | compact | uniq }}
{{- $nodes = append $nodes (dict "id" (add $pool.firstId $i) "secret" (printf "%s-%s-%d" $name $pool.role (add1 $i)) "hosts" $hosts) }}
{{- end }}
{{- end }}
{{- toJson $nodes }}
{{- end }}

{{/* A Secret that has ca.crt. */}}
{{- define "ottla.caSecret" -}}
{{- .Values.security.tls.sharedSecret | default (printf "%s-broker-1" (include "ottla.name" .)) -}}
{{- end }}

{{/* Every user by name, as JSON, with the chart's own. */}}
{{- define "ottla.users" -}}
{{- $name := include "ottla.name" . }}
{{- $describe := dict "operation" "describe" "resourceType" "cluster" }}
{{- $all := append .Values.users (dict "name" "admin" "passwordSecret" .Values.security.adminPasswordSecret) }}
{{- if .Values.serviceMonitor.enabled }}
{{- $all = append $all (dict "name" "prometheus" "acls" (list $describe)) }}
{{- end }}
{{- if .Values.monitor.enabled }}
{{- $all = append $all (dict "name" "monitor" "acls" (list $describe (dict "operation" "all" "resourceType" "topic" "resourceName" "ottla-monitor"))) }}
{{- end }}
{{- if (.Values.mirror).enabled }}
{{- $acls := list (dict "operation" "alter" "resourceType" "cluster") }}
{{- $acls = append $acls (dict "operation" "read" "resourceType" "topic" "resourceName" "*") }}
{{- $acls = append $acls (dict "operation" "describe" "resourceType" "group" "resourceName" "*") }}
{{- if contains "--schema-registry" (toJson .Values.mirror.extraArgs) }}
{{- $acls = append $acls (dict "operation" "alter-configs" "resourceType" "cluster") }}
{{- $acls = append $acls (dict "operation" "all" "resourceType" "subject" "resourceName" "*") }}
{{- end }}
{{- $all = append $all (dict "name" "mirror" "acls" $acls) }}
{{- end }}
{{- $users := dict }}
{{- range $all }}
{{- if hasKey $users .name }}{{ fail (printf "users: %s is listed twice, or is a user of the chart itself" .name) }}{{ end }}
{{- $given := .passwordSecret | default dict }}
{{- $own := ternary (printf "%s-admin" $name) (printf "%s-user-%s" $name .name) (eq .name "admin") }}
{{- $key := $given.name | empty | ternary "password" ($given.key | default "password") }}
{{- $_ := set $users .name (dict "secret" ($given.name | default $own) "key" $key "generated" (empty $given.name) "acls" (.acls | default list)) }}
{{- end }}
{{- ternary $users dict .Values.security.enabled | toJson }}
{{- end }}

{{/* Takes (list $ VOLUME USER...). A volume with ca.crt and a file USER.password for each user. */}}
{{- define "ottla.loginVolume" -}}
{{- $users := include "ottla.users" (first .) | fromJson -}}
- name: {{ index . 1 }}
  projected:
    defaultMode: 288
    sources:
      - secret: { name: {{ include "ottla.caSecret" (first .) | quote }}, items: [{ key: ca.crt, path: ca.crt }] }
      {{- range $user := slice . 2 }}
      {{- with get $users $user }}
      - secret: { name: {{ quote .secret }}, items: [{ key: {{ quote .key }}, path: {{ $user }}.password }] }
      {{- end }}
      {{- end }}
{{- end }}

{{/* Takes a user. The variables with which the `ottla` command uses a login volume. */}}
{{- define "ottla.loginEnv" -}}
- { name: OTTLA_CA_FILE, value: /etc/ottla/login/ca.crt }
- { name: OTTLA_USERNAME, value: {{ . }} }
- { name: OTTLA_PASSWORD_FILE, value: /etc/ottla/login/{{ . }}.password }
{{- end }}

{{/* What every pod has in common. */}}
{{- define "ottla.pod" -}}
# The variables that Kubernetes sets for services named ottla or kafka would look like settings.
enableServiceLinks: false
securityContext: {{- toYaml .Values.podSecurityContext | nindent 2 }}
{{- with .Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{ toJson . }}
{{- end }}
{{- with .Values.tolerations }}
tolerations: {{ toJson . }}
{{- end }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* What every container has in common. */}}
{{- define "ottla.container" -}}
image: {{ .Values.image.repository }}:{{ include "ottla.text" (.Values.image.tag | default .Chart.AppVersion) }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: { drop: [ALL] }
{{- end }}

{{/* Takes (list $ TASK SPEC). A container that runs a task of src/cli/kubernetes. */}}
{{- define "ottla.task" -}}
name: {{ index . 1 }}
{{ include "ottla.container" (first .) }}
command: [node, /opt/ottla/dist/cli/kubernetes/main.js, {{ index . 1 }}]
args:
  - {{ index . 2 | toJson | replace "'" "''" | squote }}
resources: {{- toYaml (first .).Values.taskResources | nindent 2 }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end }}

{{/* Takes (list $ USER VOLUME). Makes a container a client of the brokers. The second address works while
no broker is ready. */}}
{{- define "ottla.client" -}}
{{- $ := first . -}}
env:
  - { name: OTTLA_BOOTSTRAP_SERVERS, value: "{{ include "ottla.name" $ }}:9192,{{ include "ottla.name" $ }}-0.{{ include "ottla.name" $ }}-brokers:9192" }
{{- if $.Values.security.enabled }}
  {{- include "ottla.loginEnv" (index . 1) | nindent 2 }}
volumeMounts:
  - { name: {{ index . 2 }}, mountPath: /etc/ottla/login, readOnly: true }
{{- end }}
{{- end }}

{{/* Takes (list $ NAME RULES ANNOTATIONS). A service account with rights in this namespace. */}}
{{- define "ottla.account" -}}
{{- $name := index . 1 }}
{{- $metadata := dict "name" $name "labels" (include "ottla.labels" (list (first .) $name) | fromYaml) }}
{{- with index . 3 }}{{ $_ := set $metadata "annotations" . }}{{ end }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {{- toYaml $metadata | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {{- toYaml $metadata | nindent 2 }}
rules: {{- toYaml (index . 2) | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {{- toYaml $metadata | nindent 2 }}
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }} }
subjects: [{ kind: ServiceAccount, name: {{ $name }} }]
{{- end }}

{{/* Takes (list EVENTS WEIGHT). A hook's annotations, as JSON. A failed hook stays, with its log. */}}
{{- define "ottla.hook" -}}
{{- dict "helm.sh/hook" (first .) "helm.sh/hook-weight" (toString (last .)) "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" "helm.sh/hook-output-log-policy" "hook-failed" | toJson -}}
{{- end }}

{{/* Takes (list $ USER...). The users as the setup task takes them, in JSON. */}}
{{- define "ottla.setupUsers" -}}
{{- $users := include "ottla.users" (first .) | fromJson }}
{{- $list := list }}
{{- range rest . }}
{{- $list = append $list (dict "name" . "passwordFile" (printf "/etc/ottla/login/%s.password" .) "acls" (get $users .).acls) }}
{{- end }}
{{- toJson $list }}
{{- end }}
