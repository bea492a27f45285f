/**
 * Notes that the group leader stores in the user data of assignments. A static member that restarts
 * gets its old assignment without a rebalance (KIP-345, KIP-814). Without the notes, a restarted
 * leader would not know the partition counts that it assigned, and the group would not learn that a
 * restart released partitions that were being revoked.
 */
import { LEADER_NOTES_MARK } from "../../../../core/group/classic/consumer-protocol.ts";
import { MalformedFrame, WireReader } from "../../../../core/kafka-wire/reader.ts";
import { WireWriter } from "../../../../core/kafka-wire/writer.ts";

export interface LeaderNotes {
  /** True if partitions were withheld until their owners revoke them and rejoin. */
  readonly partial: boolean;
  /** Partition counts of the assigned topics. Only the leader's own assignment has them. */
  readonly counts: ReadonlyMap<string, number>;
  /** What a `SharingAssignor` tells every member. */
  readonly shared?: Uint8Array | undefined;
}

const NO_NOTES: LeaderNotes = { partial: false, counts: new Map() };

export function encodeNotes({ counts, partial, shared }: LeaderNotes): Uint8Array {
  const writer = new WireWriter();
  writer.int16(LEADER_NOTES_MARK);
  writer.int16(partial ? 1 : 0);
  writer.list([...counts], ([topic, count]) => {
    writer.string(topic);
    writer.int32(count);
  });
  if (shared !== undefined) writer.nullableBytes(shared);
  return writer.toBytes();
}

/** Returns empty notes for bytes in any other format. */
export function decodeNotes(bytes: Uint8Array | null): LeaderNotes {
  if (bytes === null || bytes.length < 4) return NO_NOTES;
  try {
    const reader = new WireReader(bytes);
    if (reader.int16() !== LEADER_NOTES_MARK) return NO_NOTES;
    const partial = reader.int16() === 1;
    const counts = reader.list(() => [reader.string(), reader.int32()] as const);
    const shared = reader.remaining > 0 ? reader.nullableBytes() : null;
    return { partial, counts: new Map(counts), shared: shared ?? undefined };
  } catch (error) {
    if (error instanceof MalformedFrame) return NO_NOTES;
    throw error;
  }
}
