/** Decides which nodes a recovery gives up, and which it expects back with their data. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import { machineOf } from "../../core/metadata/machines.ts";
import { isLostBroker } from "../../core/metadata/recoveries.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { BrokerId } from "../../core/model/ids.ts";

export interface NamedNodes {
  /** Other voters that still have their data. */
  readonly survivingVoters?: readonly BrokerId[];
  /** Brokers that are lost although they are not voters. */
  readonly lostBrokers?: readonly BrokerId[];
}

export interface LostNodes {
  readonly lost: readonly BrokerId[];
  /** The other nodes, which are expected back with their data. */
  readonly surviving: readonly BrokerId[];
  /** Those of `surviving` that the operator did not name, and that shared a machine with a lost node. */
  readonly onLostMachines: readonly BrokerId[];
}

/**
 * Unless the operator says otherwise, the other voters are lost and the other brokers survive. A broker
 * that an earlier recovery gave up stays lost until it registers again.
 */
export function lostNodes(
  image: MetadataImage,
  self: BrokerId,
  voters: readonly BrokerId[],
  { survivingVoters = [], lostBrokers = [] }: NamedNodes,
): LostNodes {
  const others = [...new Set([...voters, ...image.brokers.keys()])]
    .filter((id) => id !== self)
    .sort((left, right) => left - right);
  const known = `; the other nodes are ${others.join(", ") || "none"}`;
  for (const id of survivingVoters) {
    if (id !== self && !others.includes(id)) throw refusal("--surviving", id, known);
  }
  for (const id of lostBrokers) {
    if (id === self) throw refusal("--lost", id, ", which is this node. Recover on a survivor");
    if (!others.includes(id)) throw refusal("--lost", id, known);
    if (survivingVoters.includes(id))
      throw refusal("--lost", id, ", and so does --surviving. Remove it from one of them");
  }
  const unnamed = others.filter((id) => !survivingVoters.includes(id));
  const lost = unnamed.filter(
    (id) => voters.includes(id) || lostBrokers.includes(id) || isLostBroker(image, id),
  );
  const machines = new Map([...image.brokers].map(([id, broker]) => [id, machineOf(broker)]));
  const lostMachines = lost
    .map((id) => machines.get(id))
    .filter((name) => name && name !== machines.get(self));
  return {
    lost,
    surviving: others.filter((id) => !lost.includes(id)),
    onLostMachines: unnamed.filter(
      (id) => !lost.includes(id) && lostMachines.includes(machines.get(id)),
    ),
  };
}

function refusal(field: string, id: BrokerId, reason: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", `${field} names node ${id}${reason}`, { field });
}
