/**
 * Chooses the replica that a consumer reads from, like Kafka's RackAwareReplicaSelector (KIP-392). It
 * prefers a leader in the consumer's rack, then the most caught-up in-sync follower there that has the
 * offset.
 */
import type { MetadataImage } from "../../../core/metadata/image.ts";
import { type BrokerId, NONE, type Offset } from "../../../core/model/ids.ts";
import { LeaderReplica } from "../../replication/leader-replica.ts";
import type { ReadableReplica } from "../../replication/readable-replica.ts";

export interface ReplicaSelector {
  /** The broker to read from instead of this leader, or -1. */
  nearest(replica: ReadableReplica, clientRack: string, offset: Offset): BrokerId;
}

/** `replica.selector.class` is not set, or says LeaderSelector. */
export const LEADER_SELECTOR: ReplicaSelector = { nearest: () => NONE };

export class RackAwareSelector implements ReplicaSelector {
  readonly #self: BrokerId;
  readonly #image: () => MetadataImage;

  constructor(options: { readonly self: BrokerId; readonly image: () => MetadataImage }) {
    this.#self = options.self;
    this.#image = options.image;
  }

  nearest(leader: ReadableReplica, clientRack: string, offset: Offset): BrokerId {
    if (!(leader instanceof LeaderReplica) || clientRack === "") return NONE;
    const { brokers } = this.#image();
    if (brokers.get(this.#self)?.rack === clientRack) return NONE;
    let best: BrokerId = NONE;
    let bestEnd = -1;
    for (const { id, durableEnd, logStartOffset } of leader.followers()) {
      const broker = brokers.get(id);
      if (broker?.rack !== clientRack || broker.fenced || broker.inControlledShutdown) continue;
      // A lagging follower would delay the consumer or send it back to the leader.
      if (!leader.isr.includes(id) || durableEnd < offset || logStartOffset > offset) continue;
      if (durableEnd > bestEnd || (durableEnd === bestEnd && id < best)) {
        best = id;
        bestEnd = durableEnd;
      }
    }
    return best;
  }
}
