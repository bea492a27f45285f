{{- $name := printf "%s-mirror" (include "ottla.name" .) }}
{{- $secure := .Values.security.enabled }}
{{- with .Values.mirror }}{{ if .enabled }}
{{- /* The default is capped at the registered brokers, and at installation the copier may start before the last one. */}}
{{- $factor := min $.Values.replicas (get $.Values.config "default.replication.factor" | default 3) | toString }}
{{- $args := list "mirror" "run" "--source" .source "--topics" (join "," .topics) "--replication-factor" $factor }}
{{- if .sourceSecret }}{{ $args = concat $args (list "--source-config" "/etc/ottla/source/client.properties") }}{{ end }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" (list $ $name) }}
spec:
  replicas: 1
  # The copier has no port to probe, and exits if its checks at start fail. A rollout waits this long for
  # that, and keeps the old copier meanwhile. Two copiers at once do no harm.
  minReadySeconds: 45
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $name }} }
  template:
    metadata:
      labels: {{ include "ottla.labels" (list $ $name) }}
      annotations: { kubectl.kubernetes.io/default-container: mirror }
    spec:
      {{- include "ottla.pod" $ | nindent 6 }}
      automountServiceAccountToken: false
      initContainers:
        # Waits for the cluster and creates the user. `helm --wait` runs the setup hook only after this pod.
        {{- $users := include "ottla.setupUsers" (ternary (list $ "mirror") (list $) $secure) | fromJsonArray }}
        - {{ include "ottla.task" (list $ "setup" (dict "brokers" 0 "isPart" true "topics" list "users" $users)) | indent 10 | trim }}
          {{- include "ottla.client" (list $ "admin" "admin") | nindent 10 }}
      containers:
        - name: mirror
          {{- include "ottla.container" $ | nindent 10 }}
          args: {{ concat $args (.extraArgs | default list) | toJson }}
          resources: {{- toYaml .resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          {{- $client := include "ottla.client" (list $ "mirror" "login") | fromYaml }}
          {{- $registry := printf "%s://%s:9292" (ternary "https" "http" $secure) (include "ottla.name" $) }}
          {{- $_ := set $client "env" (append $client.env (dict "name" "OTTLA_REGISTRY_URL" "value" $registry)) }}
          {{- if .sourceSecret }}
          workingDir: /etc/ottla/source
          {{- $mount := dict "name" "source" "mountPath" "/etc/ottla/source" "readOnly" true }}
          {{- $_ := set $client "volumeMounts" (append ($client.volumeMounts | default list) $mount) }}
          {{- end }}
          {{- toYaml $client | nindent 10 }}
      {{- if or $secure .sourceSecret }}
      volumes:
        {{- if $secure }}
        {{- include "ottla.loginVolume" (list $ "admin" "admin" "mirror") | nindent 8 }}
        {{- include "ottla.loginVolume" (list $ "login" "mirror") | nindent 8 }}
        {{- end }}
        {{- with .sourceSecret }}
        - { name: source, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
        {{- end }}
      {{- end }}
{{- end }}{{ end }}
