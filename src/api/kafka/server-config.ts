/** The settings of the Kafka listeners, read when the broker starts. */
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { connectionOverrides } from "../../core/config/connection-overrides.ts";
import { configNumber } from "../../core/config/values.ts";
import { LIMITS } from "../../core/model/limits.ts";

export interface KafkaServerConfig {
  readonly requestMaxBytes: number;
  readonly connectionsMaxCount: number;
  readonly connectionsPerIpMaxCount: number;
  /** By address, instead of `connectionsPerIpMaxCount`. */
  readonly connectionsPerIpOverrides: ReadonlyMap<string, number>;
  /** Infinity: idle connections stay. */
  readonly connectionsMaxIdleMs: number;
  /** The limit for all buffered requests together. */
  readonly queuedMaxRequestBytes: number;
  readonly fetchMaxBytes: number;
  readonly fetchSessionsCount: number;
  readonly requestPartitionsMaxCount: number;
}

/** Throws INVALID_CONFIG. */
export function kafkaServerConfig(
  config: Pick<BrokerConfig, "properties" | "fetchMaxBytes" | "connectionsPerIpOverrides">,
): KafkaServerConfig {
  const sources = { properties: config.properties };
  const number = (key: string): number => configNumber("broker", key, sources);
  // As in Kafka, a negative idle time disables the timeout. Without a byte limit, Ottla applies its
  // own.
  const idleMs = number("connections.max.idle.ms");
  const queuedBytes = number("queued.max.request.bytes");
  return {
    requestMaxBytes: number("socket.request.max.bytes"),
    connectionsMaxCount: number("max.connections"),
    connectionsPerIpMaxCount: number("max.connections.per.ip"),
    connectionsPerIpOverrides:
      config.connectionsPerIpOverrides ?? connectionOverrides(config.properties),
    connectionsMaxIdleMs: idleMs < 0 ? Number.POSITIVE_INFINITY : idleMs,
    queuedMaxRequestBytes: queuedBytes <= 0 ? LIMITS.kafkaRequestsBytes : queuedBytes,
    fetchMaxBytes: config.fetchMaxBytes,
    fetchSessionsCount: number("max.incremental.fetch.session.cache.slots"),
    requestPartitionsMaxCount: number("max.request.partition.size.limit"),
  };
}
