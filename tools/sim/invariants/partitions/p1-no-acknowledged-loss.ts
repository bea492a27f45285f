/**
 * P1, no acknowledged loss: when an acks=all acknowledgement is sent, the record is on the disks of
 * `min.insync.replicas` replicas, at its offset and with the same bytes. Every later leader has it
 * too.
 * P12: no replica truncates an acknowledged batch, unless it loses its whole directory.
 * P19 and the history checker judge deletions below the log start. Sources: KIP-101, KIP-279,
 * KIP-966; design goal 1 in ARCHITECTURE.md.
 *
 * Exception: a slow disk may still be running a truncation that the old leader requested when the
 * next leader acknowledges the batch. That replica's copy does not count until it fetches again.
 */
import type { Offset } from "../../../../src/core/model/ids.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import type { Acknowledged, Fetching, Invariant, RunContext } from "../../observers/run-context.ts";
import { isRewound, logStart, partitionsOf, topicOfKey } from "../../observers/run-context.ts";

interface Held extends Acknowledged {
  /** Of the batch that was acknowledged. */
  readonly leaderEpoch: number;
  /** The event in which it was first. */
  readonly inEvent: number;
}

const STATEMENT = "P1 no acknowledged loss";

export function noAcknowledgedLoss(context: RunContext): Invariant {
  const acknowledged = new Map<string, Map<Offset, Held>>();
  /** The first batch that a loss of power took or spoiled, until the log is written again. */
  const tornFrom = new Map<ObservedLog, Offset>();
  /** By machine and partition: its newest fetch, and the event in which that was told that logs part. */
  const fetches = new Map<string, { readonly fetching: Fetching; partedInEvent?: number }>();

  /** A retry to a later leader has the same CRC at the same offset, in another epoch. */
  function holds(node: string, { key, baseOffset, crc, leaderEpoch }: Held): boolean {
    // The log begins above it also where nothing of the log is left to look at.
    if (baseOffset < logStart(context, node, key)) return true;
    const batch = context.logs.log(node, key)?.at(baseOffset);
    return batch?.crc === crc && batch.leaderEpoch === leaderEpoch;
  }

  function checkWhole(node: string, key: string, who: string): void {
    for (const batch of acknowledged.get(key)?.values() ?? []) {
      if (holds(node, batch)) continue;
      const end = context.logs.log(node, key)?.endOffset ?? 0;
      context.fail(
        STATEMENT,
        `${who} lacks the acknowledged batch at ${key}:${batch.baseOffset}, its log ends at ${end}`,
      );
      return;
    }
  }

  return {
    onAcknowledged(acknowledgement) {
      if (acknowledgement.acks !== -1) return;
      const own = context.logs.log(acknowledgement.node, acknowledgement.key);
      const { node, key, baseOffset } = acknowledgement;
      // A retry of what has been deleted since: its leader does not know the epoch of it any more.
      if (own !== undefined && baseOffset < logStart(context, node, key)) return;
      const leaderEpoch = own?.at(baseOffset)?.leaderEpoch ?? -1;
      const batches = acknowledged.get(key) ?? new Map<Offset, Held>();
      acknowledged.set(key, batches);
      const known = batches.get(baseOffset);
      const inEvent = known?.inEvent ?? context.world.eventsCount;
      const ack: Held = { leaderEpoch, inEvent, ...acknowledgement };
      if (known !== undefined && known.crc !== ack.crc) {
        context.fail(STATEMENT, `two batches acknowledged at ${ack.key}:${ack.baseOffset}`);
      }
      batches.set(ack.baseOffset, ack);
      // Deleted as far as some broker knows, and followers hear of it first as well as last: a retry
      // may still be answered by a leader whose followers have removed their replicas.
      if (topicOfKey(context.newestImage(), ack.key) === undefined) return;
      const holders: string[] = [];
      for (const log of context.logs.replicas(ack.key)) {
        if (holds(log.node, ack)) holders.push(log.node);
      }
      const wiped = context.anyWiped ? 1 : 0;
      if (holders.length >= ack.minIsr - wiped && holders.includes(ack.node)) return;
      context.fail(
        STATEMENT,
        `${ack.node} acknowledged ${ack.key}:${ack.baseOffset}, which lies on the disks of ${holders.join(",") || "nobody"}, wanted are ${ack.minIsr}`,
      );
    },
    onPartition({ key, before, after }) {
      if (after.leaderEpoch !== before?.leaderEpoch)
        for (const [offset, held] of acknowledged.get(key) ?? [])
          if (isRewound(context, key, held)) acknowledged.get(key)?.delete(offset);
      if (after.leader === -1 || after.leader === before?.leader) return;
      const node = context.nodeOf(after.leader);
      // One that was wiped and has not registered since may be elected, but never leads.
      if (context.wasWiped(node)) return;
      checkWhole(node, key, `${node}, leader of epoch ${after.leaderEpoch},`);
    },
    onFetchStart(fetching) {
      fetches.set(`${fetching.follower.node} ${fetching.key}`, { fetching });
    },
    onRefusal(fetching, { diverging }) {
      const newest = fetches.get(`${fetching.follower.node} ${fetching.key}`);
      if (newest?.fetching !== fetching || diverging === undefined) return;
      newest.partedInEvent = context.world.eventsCount;
    },
    onWritten(log, _batch, _index, restored) {
      if (!restored) tornFrom.delete(log);
    },
    onRemoved(log, batch, how) {
      if (how === "lost") {
        tornFrom.set(log, Math.min(batch.baseOffset, tornFrom.get(log) ?? batch.baseOffset));
      }
      const ack = acknowledged.get(log.key)?.get(batch.baseOffset);
      if (how !== "truncated" || ack?.crc !== batch.crc) return;
      if (ack.leaderEpoch !== batch.leaderEpoch) return;
      // What this replica had not synced may be torn, and goes from the tear on; others held it.
      if (batch.baseOffset >= (tornFrom.get(log) ?? Number.POSITIVE_INFINITY)) return;
      if ((fetches.get(`${log.node} ${log.key}`)?.partedInEvent ?? ack.inEvent) < ack.inEvent)
        return;
      // Its disk may have lost it, and whoever finds that out throws away more.
      if (context.wasWiped(log.node)) return;
      context.fail(
        "P12 nobody truncates what was acknowledged",
        `${log.node} no longer has ${log.key}:${batch.baseOffset}`,
      );
    },
    atEnd() {
      for (const [key, partition] of partitionsOf(context.newestImage())) {
        for (const id of partition.replicas) {
          const node = context.nodeOf(id);
          checkWhole(node, key, node);
        }
      }
    },
  };
}
