# A primary, a standby and the copier between them. README.md shows a failover.

x-ottla: &ottla
  image: ${OTTLA_IMAGE:-ottla:latest}
  restart: unless-stopped
  read_only: true
  tmpfs: ["/tmp:size=16m"]
  cap_drop: [ALL]

services:
  primary:
    <<: *ottla
    hostname: primary
    environment:
      OTTLA_NODE_ID: 1
      OTTLA_CONTROLLER_QUORUM_VOTERS: 1@primary:9392
      OTTLA_LISTENERS: PLAINTEXT://:9092,GRPC://:9192,INTERNAL://:9392,HTTP://:9292
      OTTLA_ADVERTISED_LISTENERS: PLAINTEXT://primary:9092,GRPC://primary:9192,INTERNAL://primary:9392
    volumes: ["primary:/var/lib/ottla"]

  standby:
    <<: *ottla
    hostname: standby
    environment:
      OTTLA_NODE_ID: 1
      OTTLA_CONTROLLER_QUORUM_VOTERS: 1@standby:9392
      OTTLA_LISTENERS: PLAINTEXT://:9092,GRPC://:9192,INTERNAL://:9392,HTTP://:9292
      OTTLA_ADVERTISED_LISTENERS: PLAINTEXT://standby:9092,GRPC://standby:9192,INTERNAL://standby:9392
      OTTLA_HTTP_APIS: records,admin,console,registry
    # The console has no login, so it is published on loopback only.
    ports: ["127.0.0.1:${OTTLA_API_PORT:-9492}:9292"]
    volumes: ["standby:/var/lib/ottla"]

  # Reads the primary's Kafka listener, and writes to the standby's gRPC listener. It keeps no state.
  copier:
    <<: *ottla
    command:
      [mirror, run, --source, "primary:9092", --topics, ".*", --schemas, --schedules, --consistent]
    environment:
      OTTLA_BOOTSTRAP_SERVERS: standby:9192
    mem_limit: 512m
    # The image's health check is for brokers.
    healthcheck: { disable: true }
    depends_on:
      primary: { condition: service_healthy }
      standby: { condition: service_healthy }

volumes:
  primary:
  standby:
