{{- $name := include "ottla.name" . }}
{{- range $pool := include "ottla.pools" . | fromJsonArray }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $pool.service }}
  labels:
    app.kubernetes.io/name: {{ $pool.name }}
    app.kubernetes.io/part-of: {{ $name }}
    app.kubernetes.io/component: nodes
spec:
  # Gives every pod a DNS name, even before it is ready. Brokers become ready only after a majority of
  # the voters have connected, and a broker that is still catching up may already lead partitions.
  clusterIP: None
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: {{ $pool.name }} }
  ports:
    {{- if eq $pool.role "broker" }}
    - { name: kafka, port: 9092 }
    - { name: grpc, port: 9192 }
    {{- end }}
    - { name: http, port: 9292 }
    - { name: internal, port: 9392 }
{{- end }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{ include "ottla.labels" (list . $name) }}
spec:
  # The bootstrap service: any ready broker, which then tells the client the brokers' own names. If no
  # broker is ready because all are catching up, they are still reachable through {{ $name }}-brokers.
  selector: { app.kubernetes.io/name: {{ $name }} }
  ports:
    - { name: kafka, port: 9092 }
    - { name: grpc, port: 9192 }
    - { name: http, port: 9292 }
