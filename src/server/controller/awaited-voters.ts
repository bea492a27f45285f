import type { BrokerConfig } from "../../core/config/broker-config.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { machineOf } from "../../core/metadata/machines.ts";
import type { BrokerId } from "../../core/model/ids.ts";

/** Shorter than clients' timeouts, because the voter may never come. */
export const AWAIT_VOTERS_MS = 30_000;

/** Whether a cluster on several machines or racks has a voter that has not registered. */
export function awaitsVoter(
  { brokers }: MetadataImage,
  { bootstrapServers = [], voters }: Pick<BrokerConfig, "bootstrapServers" | "voters">,
  raftVoters: readonly { readonly id: BrokerId }[],
): boolean {
  const [addresses, known] =
    bootstrapServers.length > 0 ? [bootstrapServers, raftVoters] : [voters, voters];
  if (known.filter(({ id }) => brokers.has(id)).length >= addresses.length) return false;
  const places = [...brokers.values()].map((broker) => `${broker.rack} ${machineOf(broker)}`);
  return new Set(addresses.map(({ host }) => host)).size > 1 || new Set(places).size > 1;
}
