# Adds an S3 server (SeaweedFS) to compose.yaml, and points the brokers at it:
#
#   docker compose -f deploy/compose.yaml -f deploy/compose.store.yaml up -d
#   docker exec ottla-broker-1-1 ottla backup create
#
# It is for trying backups and tiered storage: the store is on the brokers' machine, and its keys are
# in this file. It publishes no port. See docs/object-store.md.

x-keys: &keys
  AWS_ACCESS_KEY_ID: ottla
  AWS_SECRET_ACCESS_KEY: ${STORE_SECRET:-only-for-trying}

x-broker: &broker
  depends_on:
    store: { condition: service_healthy }
  environment:
    <<: *keys
    OTTLA_REMOTE_LOG_STORAGE_URL: s3://ottla/cluster?endpoint=http://store:8333

services:
  broker-1: *broker
  broker-2: *broker
  broker-3: *broker

  store:
    image: ${STORE_IMAGE:-chrislusf/seaweedfs:4.18}
    restart: unless-stopped
    networks: [ottla]
    mem_limit: 1g
    environment: *keys
    # The other servers of SeaweedFS check no keys, so they listen on the container's loopback.
    command: >-
      server -dir=/data -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.peers=none -master.telemetry=false
      -master.volumeSizeLimitMB=1024 -volume.max=1000
      -s3 -s3.ip.bind=0.0.0.0 -s3.iam=false -s3.port.iceberg=0
    # A broker refuses a store without its bucket, so the check also creates that.
    healthcheck:
      test:
        - CMD-SHELL
        - >-
          echo s3.bucket.list | weed shell -master=127.0.0.1:9333 | grep -qw ottla ||
          { echo s3.bucket.create -name ottla | weed shell -master=127.0.0.1:9333; false; }
      interval: 5s
      timeout: 20s
      start_period: 60s
    volumes: ["store:/data"]

volumes:
  store:
