# PostgreSQL, one broker and `ottla connect`. README.md follows an order through them.

x-ottla: &ottla
  image: ${OTTLA_IMAGE:-ottla:latest}
  restart: unless-stopped
  read_only: true
  cap_drop: [ALL]

services:
  postgres:
    image: postgres:18
    restart: unless-stopped
    command: [postgres, -c, wal_level=logical]
    environment:
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?choose a password for the user postgres}
      SHOP_PASSWORD: &password ${SHOP_PASSWORD:?choose a password for the user shop}
    volumes:
      - postgres:/var/lib/postgresql
      - ./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro
    healthcheck:
      # The server takes no TCP connections while it runs schema.sql.
      test: [CMD, pg_isready, -h, 127.0.0.1]
      interval: 2s
      retries: 60

  broker:
    <<: *ottla
    hostname: broker
    environment:
      OTTLA_NODE_ID: 1
      OTTLA_CONTROLLER_QUORUM_VOTERS: 1@broker:9392
      OTTLA_LISTENERS: PLAINTEXT://:9092,GRPC://:9192,INTERNAL://:9392,HTTP://:9292
      OTTLA_ADVERTISED_LISTENERS: PLAINTEXT://broker:9092,GRPC://broker:9192,INTERNAL://broker:9392
      OTTLA_HTTP_APIS: records,admin,console,registry
    # The console has no login, so it is published on loopback only.
    ports: ["127.0.0.1:${OTTLA_API_PORT:-9492}:9292"]
    tmpfs: ["/tmp:size=16m"]
    volumes: ["broker:/var/lib/ottla"]

  connect:
    <<: *ottla
    command: [connect, connect.yaml, --metrics-host, 0.0.0.0]
    environment:
      OTTLA_BOOTSTRAP_SERVERS: broker:9192
      # Only these containers share the network. Elsewhere, leave sslmode out to get TLS.
      SHOP_URL: postgresql://shop@postgres/shop?sslmode=disable
      REPORTS_URL: postgresql://shop@postgres/reports?sslmode=disable
      SHOP_PASSWORD: *password
    volumes:
      # The image's user owns this directory. A source may keep a copy of a whole topic in /tmp.
      - files:/var/lib/ottla
      - scratch:/tmp
      - ./connect.yaml:/var/lib/ottla/connect.yaml:ro
    # The image's health check is for brokers.
    healthcheck: { disable: true }
    depends_on:
      postgres: { condition: service_healthy }
      broker: { condition: service_healthy }

volumes:
  postgres:
  broker:
  files:
  scratch:
