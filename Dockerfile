# The image for the broker and the `ottla` command. It is based on Debian because the native modules
# (LevelDB, Snappy, LZ4, CRC-32C) are prebuilt for glibc, so nothing has to be compiled.

# The build stage installs all dependencies, then removes what a running broker does not need.
FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY package.json package-lock.json .npmrc ./
RUN npm ci --ignore-scripts --no-audit --no-fund
COPY tsconfig.json tsconfig.build.json ./
COPY deploy/build.mjs deploy/bundle.mjs deploy/
COPY proto proto
COPY src src
COPY console console
# Remove LevelDB's sources and its binaries for other platforms, and files that are unused at run time.
RUN npm run --silent build \
 && npm prune --omit=dev --ignore-scripts --no-audit --no-fund \
 && find node_modules/classic-level/prebuilds -mindepth 1 -maxdepth 1 -type d \
      ! -name "linux-$(node -p process.arch)" -exec rm -r {} + \
 && rm -rf node_modules/classic-level/deps node_modules/.package-lock.json dist/cjs/simulation.cjs \
 && find node_modules dist -type f \( -name '*.ts' -o -name '*.cts' -o -name '*.mts' \
      -o -name '*.map' -o -name '*.md' -o -name '*.flow' \) -delete

FROM node:26-bookworm-slim
# The image has the same version as the package.
ARG VERSION=0.7.0
ARG REVISION=
LABEL org.opencontainers.image.title="ottla" \
      org.opencontainers.image.description="A Kafka-compatible distributed commit log in TypeScript, without a JVM." \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}" \
      org.opencontainers.image.base.name="docker.io/library/node:26-bookworm-slim"
# A new named volume inherits the owner of the directory that it is mounted on.
# Compose files for Kafka's images mount the other two; see src/main/data-location.ts.
RUN mkdir -p /var/lib/ottla /var/lib/kafka/data /bitnami/kafka/data \
 && chown -R node:node /var/lib/ottla /var/lib/kafka /bitnami \
 && ln -s /opt/ottla/dist/cli/ottla.cjs /usr/local/bin/ottla
COPY deploy/image/broker.properties /etc/ottla/broker.properties
COPY --from=build /build/package.json /opt/ottla/package.json
COPY --from=build /build/proto /opt/ottla/proto
COPY --from=build /build/node_modules /opt/ottla/node_modules
COPY --from=build /build/dist /opt/ottla/dist
# MALLOC_ARENA_MAX reduces memory use; see src/main/broker-process.ts.
ENV NODE_ENV=production MALLOC_ARENA_MAX=2 OTTLA_IN_IMAGE=true
USER node
WORKDIR /var/lib/ottla
VOLUME /var/lib/ottla
# Kafka protocol, gRPC, HTTP (metrics and health), and inter-broker traffic.
EXPOSE 9092 9192 9292 9392
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=5s --timeout=4s --start-period=20s --retries=3 \
  CMD ["ottla", "health", "--config", "/etc/ottla/broker.properties"]
# The command's shebang execs node, so the broker is process 1 and receives signals.
ENTRYPOINT ["ottla"]
CMD ["broker", "--config", "/etc/ottla/broker.properties"]
