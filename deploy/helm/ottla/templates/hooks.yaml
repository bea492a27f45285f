{{- $name := include "ottla.name" . }}
{{- $v := .Values }}
{{- $drain := printf "%s-drain" $name }}
{{- $events := "pre-upgrade,pre-rollback" }}
{{- $rule := dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" (list $name) "verbs" (list "get" "patch") }}
{{- $sets := list }}{{ range include "ottla.pools" . | fromJsonArray }}{{ $sets = append $sets .name }}{{ end }}
{{- $getSets := dict "apiGroups" (list "apps") "resources" (list "statefulsets") "resourceNames" $sets "verbs" (list "get") }}
{{- $getPods := dict "apiGroups" (list "") "resources" (list "pods") "verbs" (list "get") }}
{{- $getPolicy := dict "apiGroups" (list "networking.k8s.io") "resources" (list "networkpolicies") "resourceNames" (list $name) "verbs" (list "get") }}
{{- include "ottla.account" (list . $drain (list $rule $getSets $getPods $getPolicy) (include "ottla.hook" (list $events 0) | fromJson)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $drain }}
  labels: {{ include "ottla.labels" (list . $drain) }}
  annotations: {{ include "ottla.hook" (list $events 2) }}
spec:
  backoffLimit: 1
  template:
    metadata:
      labels: {{ include "ottla.labels" (list . $drain) }}
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      serviceAccountName: {{ $drain }}
      restartPolicy: Never
      containers:
        {{- $spec := merge (dict "statefulSet" $name "replicas" $v.replicas) (pick $v.scaling "throttleBytesPerSecond" "allowFewerRacks") }}
        {{- if eq $v.updateStrategy "RollingUpdate" }}{{ $_ := set $spec "rolling" $sets }}{{ end }}
        {{- if not (hasKey $v.config "controller.quorum.voters") }}{{ $_ := set $spec "voters" (include "ottla.voters" .) }}{{ end }}
        {{- if include "ottla.hasDefaultPolicy" . }}{{ $_ := set $spec "addsPolicy" true }}{{ end }}
        - {{ include "ottla.task" (list . "drain" $spec) | indent 10 | trim }}
          {{- include "ottla.client" (list . "admin" "login") | nindent 10 }}
      {{- if $v.security.enabled }}
      volumes: {{- include "ottla.loginVolume" (list . "login" "admin") | nindent 8 }}
      {{- end }}

{{- $users := without (include "ottla.users" . | fromJson | keys | sortAlpha) "admin" "monitor" }}
{{- if ($v.mirror).enabled }}{{ $users = without $users "mirror" }}{{ end }}
{{- $spec := dict "brokers" $v.replicas "topics" $v.topics "users" (include "ottla.setupUsers" (prepend $users .) | fromJsonArray) }}
{{- /* Without access to the cluster, as in `helm template`, every upgrade counts as adding brokers. */}}
{{- $before := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "replicas" 0 }}
{{- if and $v.scaling.rebalance (lt (int $before) (int $v.replicas)) }}
{{- $_ := set $spec "rebalance" (pick $v.scaling "throttleBytesPerSecond") }}
{{- end }}
{{- /* With empty values the Job still withdraws what earlier values granted, but waits for no broker. */}}
{{- if not (or $users $v.topics $spec.rebalance) }}{{ $_ := set $spec "brokers" 0 }}{{ end }}
{{- $setup := printf "%s-setup" $name }}
{{- $others := list }}
{{- range include "ottla.users" . | fromJson | keys | sortAlpha }}{{ if not (has . $users) }}{{ $others = append $others . }}{{ end }}{{ end }}
{{- $spec = merge $spec (dict "record" $setup "otherUsers" $others) ($v.setup | default dict) }}
{{- $events = "post-install,post-upgrade,post-rollback" }}
{{- $create := dict "apiGroups" (list "") "resources" (list "configmaps") "verbs" (list "create") }}
{{- $change := dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list $setup) "verbs" (list "get" "patch") }}
{{- include "ottla.account" (list . $setup (list $create $change) (include "ottla.hook" (list $events -1) | fromJson)) }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $setup }}
  labels: {{ include "ottla.labels" (list . $setup) }}
  annotations: {{ set (include "ottla.hook" (list $events 0) | fromJson) "helm.sh/hook-output-log-policy" "hook-succeeded,hook-failed" | toJson }}
spec:
  backoffLimit: 2
  template:
    metadata:
      labels: {{ include "ottla.labels" (list . $setup) }}
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      serviceAccountName: {{ $setup }}
      restartPolicy: Never
      containers:
        - {{ include "ottla.task" (list . "setup" $spec) | indent 10 | trim }}
          {{- include "ottla.client" (list . "admin" "login") | nindent 10 }}
      {{- if $v.security.enabled }}
      volumes: {{- include "ottla.loginVolume" (concat (list . "login" "admin") $users) | nindent 8 }}
      {{- end }}
---
{{- $test := printf "%s-test" $name }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ $test }}
  labels: {{ include "ottla.labels" (list . $test) }}
  annotations: { helm.sh/hook: test, helm.sh/hook-delete-policy: before-hook-creation }
spec:
  {{- include "ottla.pod" . | nindent 2 }}
  automountServiceAccountToken: false
  restartPolicy: Never
  containers:
    # Writes records through every broker and reads them back.
    - name: test
      {{- include "ottla.container" . | nindent 6 }}
      args: [monitor, --once, --timeout-ms, "120000", --probe-timeout-ms, "20000"]
      resources: {{- toYaml $v.taskResources | nindent 8 }}
      {{- include "ottla.client" (list . "admin" "login") | nindent 6 }}
  {{- if $v.security.enabled }}
  volumes: {{- include "ottla.loginVolume" (list . "login" "admin") | nindent 4 }}
  {{- end }}
