# Three brokers. `--profile monitoring` adds Prometheus, Grafana and the monitor:
#
#   docker build -t ottla .
#   docker compose -f deploy/compose.yaml up -d
#   docker compose -f deploy/compose.yaml --profile monitoring up -d
#
# Inside the network `ottla`, bootstrap from broker-1:9192 (gRPC) or broker-1:9092 (Kafka). On the host,
# use localhost:9192 or localhost:9092. The ..._HOST listeners serve the same protocols, but advertise
# addresses that are reachable from the host.
#
# Nothing has a login, so every port is published on loopback. OTTLA_BIND is another address for the Kafka,
# gRPC and metrics ports. The console and the HTTP API are at http://localhost:9492.

x-broker: &broker
  image: ${OTTLA_IMAGE:-ottla:latest}
  build: ..
  restart: unless-stopped
  # Allows for leadership transfer (controlled.shutdown.max.ms, 30 s) and closing the logs (10 s).
  stop_grace_period: 60s
  stop_signal: SIGTERM
  networks: [ottla]
  read_only: true
  tmpfs: ["/tmp:size=16m"]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  mem_limit: ${OTTLA_MEMORY:-2g}
  ulimits:
    # Each partition has its own LevelDB, which keeps its table files open.
    nofile: { soft: 16384, hard: 16384 }
  logging:
    driver: json-file
    options: { max-size: 10m, max-file: "3" }

x-environment: &environment
  OTTLA_CONTROLLER_QUORUM_VOTERS: 1@broker-1:9392,2@broker-2:9392,3@broker-3:9392
  OTTLA_LISTENERS: PLAINTEXT://:9092,PLAINTEXT_HOST://:19092,GRPC://:9192,GRPC_HOST://:19192,INTERNAL://:9392,HTTP://:9292,API://:9492
  OTTLA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT_HOST:PLAINTEXT,GRPC_HOST:GRPC,API:HTTP
  OTTLA_LISTENER_NAME_API_HTTP_APIS: records,admin,console,registry

services:
  # All three must start together, because no broker is ready until two of them are running.
  broker-1:
    <<: *broker
    hostname: broker-1
    environment:
      <<: *environment
      OTTLA_NODE_ID: 1
      OTTLA_ADVERTISED_LISTENERS: >-
        PLAINTEXT://broker-1:9092,PLAINTEXT_HOST://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_1:-9092},
        GRPC://broker-1:9192,GRPC_HOST://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_1:-9192},
        INTERNAL://broker-1:9392,API://localhost:${OTTLA_API_PORT_1:-9492}
    ports:
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_KAFKA_PORT_1:-9092}:19092"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_GRPC_PORT_1:-9192}:19192"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_HTTP_PORT_1:-9292}:9292"
      - "127.0.0.1:${OTTLA_API_PORT_1:-9492}:9492"
    volumes: ["broker-1:/var/lib/ottla"]

  broker-2:
    <<: *broker
    hostname: broker-2
    environment:
      <<: *environment
      OTTLA_NODE_ID: 2
      OTTLA_ADVERTISED_LISTENERS: >-
        PLAINTEXT://broker-2:9092,PLAINTEXT_HOST://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_2:-9093},
        GRPC://broker-2:9192,GRPC_HOST://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_2:-9193},
        INTERNAL://broker-2:9392,API://localhost:${OTTLA_API_PORT_2:-9493}
    ports:
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_KAFKA_PORT_2:-9093}:19092"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_GRPC_PORT_2:-9193}:19192"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_HTTP_PORT_2:-9293}:9292"
      - "127.0.0.1:${OTTLA_API_PORT_2:-9493}:9492"
    volumes: ["broker-2:/var/lib/ottla"]

  broker-3:
    <<: *broker
    hostname: broker-3
    environment:
      <<: *environment
      OTTLA_NODE_ID: 3
      OTTLA_ADVERTISED_LISTENERS: >-
        PLAINTEXT://broker-3:9092,PLAINTEXT_HOST://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_3:-9094},
        GRPC://broker-3:9192,GRPC_HOST://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_3:-9194},
        INTERNAL://broker-3:9392,API://localhost:${OTTLA_API_PORT_3:-9494}
    ports:
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_KAFKA_PORT_3:-9094}:19092"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_GRPC_PORT_3:-9194}:19192"
      - "${OTTLA_BIND:-127.0.0.1}:${OTTLA_HTTP_PORT_3:-9294}:9292"
      - "127.0.0.1:${OTTLA_API_PORT_3:-9494}:9492"
    volumes: ["broker-3:/var/lib/ottla"]

  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    networks: [ottla]
    depends_on: &healthy
      broker-1: { condition: service_healthy }
      broker-2: { condition: service_healthy }
      broker-3: { condition: service_healthy }
    mem_limit: 512m
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - prometheus:/prometheus

  # Probes every broker. Only Prometheus reads its port, which is not published. See docs/monitor.md.
  monitor:
    image: ${OTTLA_IMAGE:-ottla:latest}
    profiles: [monitoring]
    restart: unless-stopped
    networks: [ottla]
    read_only: true
    cap_drop: [ALL]
    mem_limit: 256m
    healthcheck: { disable: true }
    command: [monitor, --metrics-host, 0.0.0.0]
    depends_on: *healthy
    environment:
      OTTLA_BOOTSTRAP_SERVERS: broker-1:9192,broker-2:9192,broker-3:9192

  grafana:
    image: grafana/grafana:12.1.1
    profiles: [monitoring]
    restart: unless-stopped
    networks: [ottla]
    depends_on: *healthy
    mem_limit: 512m
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_AUTH_ANONYMOUS_ORG_ROLE: Viewer
    ports: ["127.0.0.1:3000:3000"]
    volumes:
      - ./grafana/provisioning:/etc/grafana/provisioning:ro
      - ./grafana/dashboards:/var/lib/grafana/dashboards:ro
      - grafana:/var/lib/grafana

networks:
  ottla:

volumes:
  broker-1:
  broker-2:
  broker-3:
  prometheus:
  grafana:
