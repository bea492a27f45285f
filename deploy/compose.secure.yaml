# Three brokers with TLS, logins and ACLs. The first start generates the secrets into volumes:
#
#   docker build -t ottla .
#   docker compose -f deploy/compose.secure.yaml up -d
#   docker compose -f deploy/compose.secure.yaml cp security:/etc/ottla/security .
#   ottla cluster describe --profile security/ottla.json -b localhost:9192
#
# `--profile monitoring` adds Prometheus, Grafana and the monitor. The addresses are those of
# compose.yaml, but the console, the HTTP API and the metrics are all at https://localhost:9292.
# See docs/security.md.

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
  depends_on:
    security: { condition: service_completed_successfully }

# These override the generated broker.properties, to add the listeners for the host.
x-environment: &environment
  OTTLA_LOG_DIRS: /var/lib/ottla
  OTTLA_LISTENERS: SASL_SSL://:9092,HOSTKAFKA://:19092,GRPC_SSL://:9192,HOSTGRPC://:19192,INTERNAL://:9392,HTTPS://:9292
  OTTLA_LISTENER_SECURITY_PROTOCOL_MAP: HOSTKAFKA:SASL_SSL,HOSTGRPC:GRPC_SSL
  OTTLA_LISTENER_NAME_HOSTGRPC_SASL_ENABLED_MECHANISMS: PLAIN
  OTTLA_LISTENER_NAME_HOSTGRPC_SSL_CLIENT_AUTH: requested
  OTTLA_HTTP_ALLOWED_HOSTS: broker-1,broker-2,broker-3

services:
  # Runs before the brokers, and exits. No other container can read the authority's key.
  security:
    image: ${OTTLA_IMAGE:-ottla:latest}
    build: ..
    # New volumes belong to root.
    user: root
    network_mode: none
    read_only: true
    healthcheck: { disable: true }
    working_dir: /etc/ottla/security
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        test -f cluster.json || ottla security init --directory . \
          --hosts broker-1,broker-2,broker-3 --extra-hosts "${OTTLA_HOST:-localhost},127.0.0.1"
        test -s prometheus/password || od -An -N20 -tx1 /dev/urandom | tr -d ' \n' > prometheus/password
        test -s monitor/password || od -An -N20 -tx1 /dev/urandom | tr -d ' \n' > monitor/password
        cp ca.crt prometheus/
        cp ca.crt monitor/
        chown -R node:node broker-1 broker-2 broker-3 monitor
        chown -R node:65534 prometheus
        chmod 640 prometheus/* monitor/*
    volumes:
      - security:/etc/ottla/security
      - security-broker-1:/etc/ottla/security/broker-1
      - security-broker-2:/etc/ottla/security/broker-2
      - security-broker-3:/etc/ottla/security/broker-3
      - security-prometheus:/etc/ottla/security/prometheus
      - security-monitor:/etc/ottla/security/monitor

  broker-1:
    <<: *broker
    hostname: broker-1
    command: [broker, --config, /etc/ottla/security/broker-1/broker.properties]
    healthcheck:
      test: [CMD, ottla, health, --config, /etc/ottla/security/broker-1/broker.properties]
    environment:
      <<: *environment
      OTTLA_ADVERTISED_LISTENERS: >-
        SASL_SSL://broker-1:9092,HOSTKAFKA://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_1:-9092},
        GRPC_SSL://broker-1:9192,HOSTGRPC://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_1:-9192},
        INTERNAL://broker-1:9392,HTTPS://${OTTLA_HOST:-localhost}:${OTTLA_HTTP_PORT_1:-9292}
    ports:
      - "${OTTLA_KAFKA_PORT_1:-9092}:19092"
      - "${OTTLA_GRPC_PORT_1:-9192}:19192"
      - "${OTTLA_HTTP_PORT_1:-9292}:9292"
    volumes:
      - secure-broker-1:/var/lib/ottla
      - security-broker-1:/etc/ottla/security/broker-1:ro

  broker-2:
    <<: *broker
    hostname: broker-2
    command: [broker, --config, /etc/ottla/security/broker-2/broker.properties]
    healthcheck:
      test: [CMD, ottla, health, --config, /etc/ottla/security/broker-2/broker.properties]
    environment:
      <<: *environment
      OTTLA_ADVERTISED_LISTENERS: >-
        SASL_SSL://broker-2:9092,HOSTKAFKA://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_2:-9093},
        GRPC_SSL://broker-2:9192,HOSTGRPC://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_2:-9193},
        INTERNAL://broker-2:9392,HTTPS://${OTTLA_HOST:-localhost}:${OTTLA_HTTP_PORT_2:-9293}
    ports:
      - "${OTTLA_KAFKA_PORT_2:-9093}:19092"
      - "${OTTLA_GRPC_PORT_2:-9193}:19192"
      - "${OTTLA_HTTP_PORT_2:-9293}:9292"
    volumes:
      - secure-broker-2:/var/lib/ottla
      - security-broker-2:/etc/ottla/security/broker-2:ro

  broker-3:
    <<: *broker
    hostname: broker-3
    command: [broker, --config, /etc/ottla/security/broker-3/broker.properties]
    healthcheck:
      test: [CMD, ottla, health, --config, /etc/ottla/security/broker-3/broker.properties]
    environment:
      <<: *environment
      OTTLA_ADVERTISED_LISTENERS: >-
        SASL_SSL://broker-3:9092,HOSTKAFKA://${OTTLA_HOST:-localhost}:${OTTLA_KAFKA_PORT_3:-9094},
        GRPC_SSL://broker-3:9192,HOSTGRPC://${OTTLA_HOST:-localhost}:${OTTLA_GRPC_PORT_3:-9194},
        INTERNAL://broker-3:9392,HTTPS://${OTTLA_HOST:-localhost}:${OTTLA_HTTP_PORT_3:-9294}
    ports:
      - "${OTTLA_KAFKA_PORT_3:-9094}:19092"
      - "${OTTLA_GRPC_PORT_3:-9194}:19192"
      - "${OTTLA_HTTP_PORT_3:-9294}:9292"
    volumes:
      - secure-broker-3:/var/lib/ottla
      - security-broker-3:/etc/ottla/security/broker-3:ro

  # Creates the users of Prometheus and the monitor, with the rights that they need, and exits.
  prometheus-user:
    image: ${OTTLA_IMAGE:-ottla:latest}
    profiles: [monitoring]
    networks: [ottla]
    depends_on: &healthy
      broker-1: { condition: service_healthy }
      broker-2: { condition: service_healthy }
      broker-3: { condition: service_healthy }
    read_only: true
    cap_drop: [ALL]
    healthcheck: { disable: true }
    environment:
      OTTLA_BOOTSTRAP_SERVERS: broker-1:9192
      OTTLA_CA_FILE: /run/broker/ca.crt
      OTTLA_USERNAME: admin
      OTTLA_PASSWORD_FILE: /run/broker/admin.password
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        ottla user create prometheus --if-not-exists --new-password-file /run/prometheus/password
        ottla acl add --user prometheus --operation describe --cluster
        ottla user create monitor --if-not-exists --new-password-file /run/monitor/password
        ottla acl add --user monitor --operation describe --cluster
        ottla acl add --user monitor --operation all --topic ottla-monitor
    volumes:
      - security-broker-1:/run/broker:ro
      - security-prometheus:/run/prometheus:ro
      - security-monitor:/run/monitor:ro

  # Prometheus and Grafana have no login, so their ports are published on loopback only.
  prometheus:
    image: prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    networks: [ottla]
    depends_on:
      prometheus-user: { condition: service_completed_successfully }
    mem_limit: 512m
    command: [--config.file=/etc/prometheus/prometheus.secure.yml, --storage.tsdb.path=/prometheus]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - security-prometheus:/run/ottla:ro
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
    depends_on:
      prometheus-user: { condition: service_completed_successfully }
    environment:
      OTTLA_BOOTSTRAP_SERVERS: broker-1:9192,broker-2:9192,broker-3:9192
      OTTLA_CA_FILE: /run/ottla/ca.crt
      OTTLA_USERNAME: monitor
      OTTLA_PASSWORD_FILE: /run/ottla/password
    volumes: ["security-monitor:/run/ottla:ro"]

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
  secure-broker-1:
  secure-broker-2:
  secure-broker-3:
  security:
  security-broker-1:
  security-broker-2:
  security-broker-3:
  security-prometheus:
  security-monitor:
  prometheus:
  grafana:
