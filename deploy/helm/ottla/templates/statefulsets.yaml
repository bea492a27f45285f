{{- $name := include "ottla.name" . }}
{{- $v := .Values }}
{{- $secure := $v.security.enabled }}
{{- $copies := and $secure (not $v.security.tls.sharedSecret) }}
{{- $scheme := ternary "HTTPS" "HTTP" $secure }}
{{- range $pool := include "ottla.pools" . | fromJsonArray }}
{{- $isBroker := eq $pool.role "broker" }}
{{- $selector := printf "{ matchLabels: { app.kubernetes.io/name: %s } }" $pool.name }}
{{- $zone := $v.rack.nodeLabel | default "topology.kubernetes.io/zone" }}
{{- $voters := include "ottla.voterSelector" (list $ $pool) }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $pool.name }}
  labels: {{ include "ottla.labels" (list $ $pool.name) }}
spec:
  serviceName: {{ $pool.service }}
  replicas: {{ $pool.replicas }}
  # OrderedReady would wait for the first broker, which cannot become ready without a second one.
  podManagementPolicy: Parallel
  updateStrategy: { type: {{ $v.updateStrategy }} }
  # A rolling restart moves on only after the previous pod has been ready for this long.
  minReadySeconds: 10
  selector: {{ $selector }}
  # Nothing in the template depends on `replicas`, so a new broker restarts no other.
  template:
    metadata:
      labels: {{- merge (include "ottla.labels" (list $ $pool.name) | fromYaml) $v.podLabels | toYaml | nindent 8 }}
      {{- $annotations := dict "kubectl.kubernetes.io/default-container" "broker" "prometheus.io/scrape" "true" "prometheus.io/port" "9292" "prometheus.io/scheme" (lower $scheme) }}
      annotations: {{- merge (dict) $v.podAnnotations $annotations | toYaml | nindent 8 }}
    spec:
      {{- include "ottla.pod" $ | nindent 6 }}
      terminationGracePeriodSeconds: {{ $v.terminationGracePeriodSeconds }}
      serviceAccountName: {{ $name }}
      # Only the init container gets a token.
      automountServiceAccountToken: false
      affinity:
        podAntiAffinity:
          {{- if eq $v.antiAffinity "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {{ $selector }}
          {{- end }}
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {{ $selector }}
            {{- with $voters }}
            # Where pods have to share a node or a zone, the voters avoid each other.
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector: {{ . }}
            - weight: 25
              podAffinityTerm:
                topologyKey: {{ $zone }}
                labelSelector: {{ . }}
            {{- end }}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: {{ $zone }}
          whenUnsatisfiable: {{ ternary "DoNotSchedule" "ScheduleAnyway" (eq $v.rack.spread "hard") }}
          labelSelector: {{ $selector }}
        {{- if and $voters (eq (toString $v.voterSpread) "hard") }}
        # A required anti-affinity would also keep the other brokers off the voters' nodes.
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: DoNotSchedule
          # With fewer nodes than this, a second voter still may not join the first.
          minDomains: {{ include "ottla.votersCount" $ }}
          labelSelector: {{ $voters }}
        {{- end }}
      initContainers:
        # Writes node.id, broker.rack, broker.machine and advertised.listeners.
        - {{ include "ottla.task" (list $ "configure" (include "ottla.configureSpec" (list $ $pool) | fromJson)) | indent 10 | trim }}
          env:
            - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }
          volumeMounts:
            - { name: pod, mountPath: /etc/ottla/pod }
            - { name: token, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true }
        {{- if $copies }}
        - name: first-certificate
          {{- include "ottla.copyCertificate" (list $ "once") | nindent 10 }}
        {{- end }}
      containers:
        - name: broker
          {{- include "ottla.container" $ | nindent 10 }}
          command: [ottla]
          args: [broker, --config, /etc/ottla/pod/broker.properties]
          env:
            - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            {{- range $key, $value := include "ottla.settings" (list $ $pool) | fromJson }}
            - name: OTTLA_{{ $key | replace "_" "__" | replace "-" "___" | replace "." "_" | upper }}
              value: {{ include "ottla.text" $value | quote }}
            {{- end }}
            {{- if $secure }}
            # For `kubectl exec {{ $pool.name }}-0 -- ottla ...`.
            - { name: OTTLA_BOOTSTRAP_SERVERS, value: "{{ $name }}:9192,{{ $name }}-0.{{ $name }}-brokers:9192" }
            {{- include "ottla.loginEnv" "admin" | nindent 12 }}
            {{- end }}
            {{- with $v.backup.proxy }}
            - { name: HTTPS_PROXY, value: {{ quote . }} }
            - { name: HTTP_PROXY, value: {{ quote . }} }
            {{- end }}
            {{- with $v.backup.noProxy }}
            - { name: NO_PROXY, value: {{ quote . }} }
            {{- end }}
            {{- with $v.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $v.backup.credentialsSecret }}
          envFrom: [{ secretRef: { name: {{ quote . }} } }]
          {{- end }}
          ports:
            {{- if $isBroker }}
            - { name: kafka, containerPort: 9092 }
            - { name: grpc, containerPort: 9192 }
            {{- end }}
            - { name: http, containerPort: 9292 }
            - { name: internal, containerPort: 9392 }
            {{- if and $isBroker (ne $v.external.type "None") }}
            - { name: external-kafka, containerPort: 9094 }
            - { name: external-grpc, containerPort: 9194 }
            {{- end }}
          # Crash recovery reads the logs before the broker responds, which can take hours. A restart
          # would begin it again, so the probe allows a day. OttlaBrokerDown reports a startup that hangs.
          startupProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 43200
          livenessProbe:
            httpGet: { path: /health/live, port: http, scheme: {{ $scheme }} }
            periodSeconds: 10
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: { path: /health/caught-up, port: http, scheme: {{ $scheme }} }
            periodSeconds: 5
            timeoutSeconds: 5
          resources: {{- toYaml $pool.resources | nindent 12 }}
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - { name: data, mountPath: /var/lib/ottla }
            - { name: tmp, mountPath: /tmp }
            - { name: pod, mountPath: /etc/ottla/pod, readOnly: true }
            {{- if $secure }}
            - { name: login, mountPath: /etc/ottla/login, readOnly: true }
            - { name: tls, mountPath: /etc/ottla/tls{{ if not $copies }}/current{{ end }}, readOnly: true }
            {{- end }}
            {{- if and $isBroker ($v.security.oidc).clientSecret }}
            - { name: oidc, mountPath: /etc/ottla/oidc, readOnly: true }
            {{- end }}
            {{- if $v.backup.caSecret }}
            - { name: store-ca, mountPath: /etc/ottla/store, readOnly: true }
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- if $copies }}
        # Pods share one template, so their volume has the Secrets of all brokers. This container has no
        # port. It passes on only this pod's certificate, which the broker loads without a restart.
        - name: certificate
          {{- include "ottla.copyCertificate" (list $ "always") | nindent 10 }}
        {{- end }}
      volumes:
        - { name: tmp, emptyDir: { medium: Memory, sizeLimit: 16Mi } }
        - { name: pod, emptyDir: { sizeLimit: 1Mi } }
        - name: token
          projected:
            sources:
              - serviceAccountToken: { path: token }
              - configMap: { name: kube-root-ca.crt }
              - downwardAPI: { items: [{ path: namespace, fieldRef: { fieldPath: metadata.namespace } }] }
        {{- if $secure }}
        {{- include "ottla.loginVolume" (list $ "login" "admin") | nindent 8 }}
        {{- end }}
        {{- if $copies }}
        - { name: tls, emptyDir: { medium: Memory, sizeLimit: 1Mi } }
        - name: secrets
          projected:
            defaultMode: 288
            sources:
              {{- range $i := until (int $pool.slots) }}
              {{- $pod := printf "%s-%d" $pool.name $i }}
              - secret: { name: {{ $name }}-{{ $pool.role }}-{{ add1 $i }}, optional: true, items: [{ key: ca.crt, path: {{ $pod }}/ca.crt }, { key: tls.crt, path: {{ $pod }}/tls.crt }, { key: tls.key, path: {{ $pod }}/tls.key }] }
              {{- end }}
        {{- else if $secure }}
        - { name: tls, secret: { secretName: {{ quote $v.security.tls.sharedSecret }}, defaultMode: 288 } }
        {{- end }}
        {{- with and $isBroker ($v.security.oidc).clientSecret }}
        - { name: oidc, secret: { secretName: {{ quote . }}, defaultMode: 288 } }
        {{- end }}
        {{- with $v.backup.caSecret }}
        # Optional, because a broker with data has to start without its store.
        - { name: store-ca, secret: { secretName: {{ quote . }}, optional: true, items: [{ key: ca.crt, path: ca.crt }] } }
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $pool.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ $pool.storage.size }}
{{- end }}

{{- define "ottla.copyCertificate" -}}
{{ include "ottla.container" (first .) }}
command:
  - /bin/sh
  - -c
  - |
    {{- (first .).Files.Get "files/copy-certificate.sh" | trim | nindent 4 }}
args: [copy-certificate, {{ last . }}]
env: [{ name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }]
resources: { requests: { cpu: 1m, memory: 8Mi }, limits: { memory: 32Mi } }
terminationMessagePolicy: FallbackToLogsOnError
volumeMounts:
  - { name: secrets, mountPath: /secrets, readOnly: true }
  - { name: tls, mountPath: /tls }
{{- end }}
