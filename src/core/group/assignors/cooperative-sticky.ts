/**
 * Sticky assignment for members that keep consuming during a rebalance (KIP-429). A partition that
 * moves is left out of this assignment. Its owner revokes it and rejoins, and only the next
 * rebalance assigns it. No partition has two owners (G5), and partitions that stay are not
 * interrupted.
 */

import { WireReader } from "../../kafka-wire/reader.ts";
import { WireWriter } from "../../kafka-wire/writer.ts";
import type { TopicPartitions } from "../classic/consumer-protocol.ts";
import type {
  Assignments,
  Assignor,
  AssignorMember,
  MemberState,
  PartitionCounts,
} from "./assignor.ts";
import { assignSticky, type Claim } from "./sticky.ts";

export const COOPERATIVE_STICKY: Assignor = {
  name: "cooperative-sticky",
  protocol: "cooperative",
  assign: assignCooperatively,
  userData: encodeGeneration,
};

interface Owner {
  readonly memberId: string;
  readonly generationId: number;
}

function assignCooperatively(
  counts: PartitionCounts,
  members: readonly AssignorMember[],
): Assignments {
  const wanted = assignSticky(counts, members, claimOf);
  const owners = new Map<string, Owner[]>();
  for (const member of members) {
    const { generationId, partitions: owned } = claimOf(member);
    for (const { topic, partitions } of owned) {
      for (const partition of partitions) {
        const key = `${topic}/${partition}`;
        const owner = { memberId: member.memberId, generationId };
        const owning = owners.get(key);
        if (owning === undefined) owners.set(key, [owner]);
        else owning.push(owner);
      }
    }
  }
  const out = new Map<string, readonly TopicPartitions[]>();
  for (const [memberId, topics] of wanted) {
    const mine = topics.map(({ topic, partitions }) => ({
      topic,
      partitions: partitions.filter((partition) =>
        mayHave(memberId, owners.get(`${topic}/${partition}`) ?? []),
      ),
    }));
    out.set(
      memberId,
      mine.filter(({ partitions }) => partitions.length > 0),
    );
  }
  return out;
}

/** True if no other member claims the partition, except from an older generation. */
function mayHave(memberId: string, owners: readonly Owner[]): boolean {
  const own = owners.find((owner) => owner.memberId === memberId);
  return owners.every(
    (owner) => owner === own || (own !== undefined && owner.generationId < own.generationId),
  );
}

/** Versions of the subscription without a generation have it in the user data. */
function claimOf({ subscription }: AssignorMember): Claim {
  const { ownedPartitions, generationId, userData } = subscription;
  if (generationId >= 0 || userData === null || userData.length < 4) {
    return { partitions: ownedPartitions, generationId };
  }
  return { partitions: ownedPartitions, generationId: new WireReader(userData).int32() };
}

/** As in Kafka, the user data is the generation, for readers of older subscription versions. */
function encodeGeneration({ generationId }: MemberState): Uint8Array {
  const writer = new WireWriter();
  writer.int32(generationId);
  return writer.toBytes();
}
