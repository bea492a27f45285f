/** Parses and formats `host:port` addresses. */
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerAddress } from "./core/metadata-cache.ts";

function invalid(value: unknown): OttlaError {
  return new OttlaError(
    "INVALID_ARGUMENT",
    `bootstrapServers has ${JSON.stringify(value)}; expected host:port with a port of 1 to 65535`,
    { field: "bootstrapServers" },
  );
}

function parseAddress(value: string): BrokerAddress {
  const match = /^(?:\[([^\]]+)\]|([^:\s]+)):(\d{1,5})$/.exec(value.trim());
  if (match === null) throw invalid(value);
  const port = Number(match[3]);
  if (port < 1 || port > 65_535) throw invalid(value);
  return { host: match[1] ?? (match[2] as string), port };
}

/**
 * Parses one or more addresses, given as an array or separated by commas. An IPv6 address goes in
 * brackets. Throws INVALID_ARGUMENT.
 */
export function parseBootstrapServers(servers: string | readonly string[]): BrokerAddress[] {
  const list = typeof servers === "string" ? servers.split(",") : servers;
  // A JavaScript caller may have omitted the option or named it `brokers`, as in kafkajs.
  if (!Array.isArray(list) || list.length === 0) throw invalid(servers);
  return list.map(parseAddress);
}
