{{- $name := include "ottla.name" . }}
{{- with .Values.networkPolicy }}{{ if or .enabled (include "ottla.hasDefaultPolicy" $) }}
{{- $nodes := printf "{ matchExpressions: [{ key: app.kubernetes.io/name, operator: In, values: [%s, %s-controller] }] }" $name $name }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" (list $ $name) }}
spec:
  podSelector:
    matchLabels: { app.kubernetes.io/part-of: {{ $name }} }
  policyTypes: [Ingress]
  ingress:
    # The internal listener applies no ACLs.
    - from: [{ podSelector: {{ $nodes }} }]
      ports: [{ port: 9392 }]
    - from: {{ append .clients (dict "podSelector" (dict "matchLabels" (dict "app.kubernetes.io/part-of" $name))) | toJson }}
      ports: [{ port: 9092 }, { port: 9192 }, { port: 9292 }, { port: 9592 }]
    {{- with .http }}
    - from: {{ toJson . }}
      ports: [{ port: 9292 }, { port: 9592 }]
    {{- end }}
    {{- if has $.Values.external.type (list "NodePort" "LoadBalancer") }}
    - ports: [{ port: 9094 }, { port: 9194 }]
    {{- end }}
{{- end }}{{ end }}
