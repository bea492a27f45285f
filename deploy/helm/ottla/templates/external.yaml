{{- $name := include "ottla.name" . }}
{{- $e := .Values.external }}
{{- if has $e.type (list "NodePort" "LoadBalancer") }}
{{- range $i := until (int .Values.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-{{ $i }}-external
  labels: {{ include "ottla.labels" (list $ $name) }}
  annotations: {{ toJson $e.annotations | replace "{ordinal}" (toString $i) }}
spec:
  type: {{ $e.type }}
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: {{ $name }}-{{ $i }} }
  {{- if eq $e.type "NodePort" }}
  ports:
    - { name: kafka, port: 9092, targetPort: 9094, nodePort: {{ add $e.kafkaPort $i }} }
    - { name: grpc, port: 9192, targetPort: 9194, nodePort: {{ add $e.grpcPort $i }} }
  {{- else }}
  loadBalancerSourceRanges: {{ toJson $e.loadBalancerSourceRanges }}
  ports:
    - { name: kafka, port: 9092, targetPort: 9094 }
    - { name: grpc, port: 9192, targetPort: 9194 }
  {{- end }}
{{- end }}
{{- end }}
{{- with .Values.ingress }}{{ if .enabled }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-console
  labels: {{ include "ottla.labels" (list $ $name) }}
spec:
  # Only the broker that set a session cookie accepts it, and Ingress has no portable sticky sessions.
  selector: { statefulset.kubernetes.io/pod-name: {{ $name }}-0 }
  ports:
    {{- $scheme := ternary "https" "http" $.Values.security.enabled }}
    - { name: {{ $scheme }}, appProtocol: {{ $scheme }}, port: 9292 }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" (list $ $name) }}
  annotations: {{ merge (dict) .annotations (dict "nginx.ingress.kubernetes.io/backend-protocol" (upper $scheme)) | toJson }}
spec:
  {{- with .className }}
  ingressClassName: {{ quote . }}
  {{- end }}
  {{- if .tlsSecret }}
  tls: [{ hosts: [{{ quote .host }}], secretName: {{ quote .tlsSecret }} }]
  {{- end }}
  rules:
    - host: {{ quote .host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: { service: { name: {{ $name }}-console, port: { number: 9292 } } }
{{- end }}{{ end }}
