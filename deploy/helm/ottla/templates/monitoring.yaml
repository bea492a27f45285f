{{- $name := include "ottla.name" . }}
{{- $v := .Values }}
{{- $secure := $v.security.enabled }}
{{- $monitor := printf "%s-monitor" $name }}
{{- if $v.monitor.enabled }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $monitor }}
  labels: {{ include "ottla.labels" (list . $monitor) }}
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $monitor }} }
  template:
    metadata:
      labels: {{ include "ottla.labels" (list . $monitor) }}
      annotations: { prometheus.io/scrape: "true", prometheus.io/port: "9592" }
    spec:
      {{- include "ottla.pod" . | nindent 6 }}
      automountServiceAccountToken: false
      {{- if $secure }}
      initContainers:
        # The setup hook would be too late, because `helm --wait` waits for this pod first.
        {{- $spec := dict "brokers" 0 "isPart" true "topics" list "users" (include "ottla.setupUsers" (list . "monitor") | fromJsonArray) }}
        - {{ include "ottla.task" (list . "setup" $spec) | indent 10 | trim }}
          {{- include "ottla.client" (list . "admin" "admin") | nindent 10 }}
      volumes:
        {{- include "ottla.loginVolume" (list . "admin" "admin" "monitor") | nindent 8 }}
        {{- include "ottla.loginVolume" (list . "login" "monitor") | nindent 8 }}
      {{- end }}
      containers:
        - name: monitor
          {{- include "ottla.container" . | nindent 10 }}
          args: [monitor, --metrics-host, 0.0.0.0, --interval-ms, "{{ int $v.monitor.intervalMs }}"]
          ports: [{ name: metrics, containerPort: 9592 }]
          readinessProbe: { tcpSocket: { port: metrics }, timeoutSeconds: 5 }
          resources: {{- toYaml $v.taskResources | nindent 12 }}
          {{- include "ottla.client" (list . "monitor" "login") | nindent 10 }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $monitor }}
  labels: {{ include "ottla.labels" (list . $monitor) }}
spec:
  selector: { app.kubernetes.io/name: {{ $monitor }} }
  ports: [{ name: metrics, port: 9592 }]
{{- end }}

{{- with $v.serviceMonitor }}{{ if .enabled }}
{{- $labels := merge (include "ottla.labels" (list $ $name) | fromYaml) .labels | toJson }}
{{- $cluster := printf "%s/%s" $.Release.Namespace $name }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/part-of: {{ $name }}, app.kubernetes.io/component: nodes }
  endpoints:
    - port: http
      interval: {{ .interval }}
      {{- if $secure }}
      scheme: https
      tlsConfig:
        ca: { secret: { name: {{ include "ottla.caSecret" $ | quote }}, key: ca.crt } }
        serverName: {{ $name }}.{{ $.Release.Namespace }}.svc
      basicAuth:
        username: { name: {{ $name }}-user-prometheus, key: username }
        password: { name: {{ $name }}-user-prometheus, key: password }
      {{- end }}
      # The alerts and the dashboards select by these labels. A pod keeps its name, but not its address.
      relabelings:
        - { action: replace, targetLabel: job, replacement: ottla }
        - { action: replace, targetLabel: cluster, replacement: {{ quote $cluster }} }
        - { action: replace, targetLabel: instance, sourceLabels: [__meta_kubernetes_pod_name] }
      # One broker at a time reports these series, and they must stay the same when it changes.
      metricRelabelings:
        {{- range list "instance" "pod" }}
        - action: replace
          sourceLabels: [__name__, cluster]
          regex: (?:kafka_topic_.+|kafka_consumergroup_.+|ottla_consumergroup_(?:state|generation));(.+)
          targetLabel: {{ . }}
          replacement: $1
        {{- end }}
{{- if $v.monitor.enabled }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $monitor }}
  labels: {{ $labels }}
spec:
  selector:
    matchLabels: { app.kubernetes.io/name: {{ $monitor }} }
  endpoints:
    - port: metrics
      interval: {{ .interval }}
      relabelings:
        - { action: replace, targetLabel: job, replacement: ottla-monitor }
        - { action: replace, targetLabel: cluster, replacement: {{ quote $cluster }} }
{{- end }}
{{- if .alerts }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ $labels }}
spec: {{- $.Files.Get "files/alerts.yml" | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}{{ end }}
