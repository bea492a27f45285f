/**
 * Controller invariants, checked at each record of the committed log (C9: at each image):
 * - C1: the leader is in the ISR. The ISR and the ELR contain only replicas and are disjoint.
 * - C2: a partition with a leader has an ISR. A partition without an ISR keeps its last known leader.
 * - C5: the leader epoch and the partition epoch never fall, and rise with each change.
 * - C6: each leader epoch has one leader in the whole run.
 * - C13: replicas are removed when all remaining ones are in sync. Only replicas that were being
 *   added may be removed earlier. If that ends the reassignment, `min.insync.replicas` of the others
 *   (or all, if there are fewer) are in the ISR or ELR. A move may also end with its original
 *   replication factor and its whole ISR and ELR, while one of its target's brokers is down.
 * - C9: a broker's epoch never falls, and rises with each registration.
 * Sources: KIP-966, KIP-841, KIP-631; Kafka's ReplicationControlManager.
 */
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { minIsrOf } from "../../../../src/core/metadata/image-configs.ts";
import { type Invariant, partitionByKey, type RunContext } from "../../observers/run-context.ts";
import { type PartitionStep, partitionSteps } from "./partition-steps.ts";

export function partitionMetadata(context: RunContext): Invariant {
  const leaders = new Map<string, number>();
  const fail = (id: string, key: string, detail: string): void =>
    context.fail(`${id} partition metadata`, `${key}: ${detail}`);

  /** How many of those before a move have to hold everything for it to be given up. */
  function enough(image: MetadataImage, key: string, before: State, after: State): number {
    const [, topicId = ""] = /^(.+)-\d+$/.exec(key) ?? [];
    const name = image.topics.get(topicId)?.name ?? "";
    const holdersCount = before.isr.length + before.elr.length;
    return Math.max(1, Math.min(holdersCount, minIsrOf(image, name, after)));
  }

  function check({ key, before, after }: PartitionStep, image: MetadataImage): void {
    const { leader, leaderEpoch, isr, elr, replicas } = after;
    const text = JSON.stringify(after);
    if (leader !== -1 && !isr.includes(leader)) fail("C1", key, `leader outside the ISR ${text}`);
    if (![...isr, ...elr].every((id) => replicas.includes(id))) {
      fail("C1", key, `ISR or ELR beyond the replicas ${text}`);
    }
    if (isr.some((id) => elr.includes(id))) fail("C1", key, `ISR and ELR overlap ${text}`);
    if (leader !== -1 && isr.length === 0) fail("C2", key, `a leader without an ISR ${text}`);
    if (isr.length === 0 && elr.length === 0 && after.lastKnownLeader === -1) {
      fail("C2", key, `nobody is known to hold the data ${text}`);
    }
    if (before !== undefined) {
      if (leaderEpoch < before.leaderEpoch) fail("C5", key, `leader epoch fell ${text}`);
      if (leader !== before.leader && leaderEpoch === before.leaderEpoch) {
        fail("C5", key, `a new leader in an old epoch ${text}`);
      }
      const moved = replicas.every((id) => isr.includes(id));
      const originals = before.replicas.filter((id) => !before.adding.includes(id));
      const stay = originals.every((id) => replicas.includes(id));
      const isMoving = before.adding.length + before.removing.length > 0;
      const ends = isMoving && after.adding.length + after.removing.length === 0;
      const kept = replicas.filter((id) => [...before.isr, ...before.elr].includes(id)).length;
      const endsHalfway =
        ends &&
        replicas.length === originals.length &&
        kept === before.isr.length + before.elr.length &&
        before.replicas.some(
          (id) => !before.removing.includes(id) && image.brokers.get(id)?.fenced !== false,
        );
      if (!moved && !endsHalfway && (!stay || (ends && kept < enough(image, key, before, after)))) {
        fail("C13", key, `replicas ${before.replicas.join(",")} became ${text}`);
      }
      if (after.partitionEpoch <= before.partitionEpoch) {
        fail("C5", key, `partition epoch did not rise ${text}`);
      }
    }
    if (leader === -1) return;
    const id = `${key} epoch ${leaderEpoch}`;
    const known = leaders.get(id);
    if (known === undefined) leaders.set(id, leader);
    else if (known !== leader) fail("C6", key, `${known} and ${leader} lead epoch ${leaderEpoch}`);
  }

  return {
    onMetadata(step) {
      const last = new Map<string, PartitionStep>();
      for (const each of partitionSteps(step)) {
        check(each, step.before);
        last.set(each.key, each);
      }
      for (const [key, { after }] of last) {
        const image = partitionByKey(step.after, key);
        if (image === undefined || sameState(image, after)) continue;
        fail(
          "C11",
          key,
          `the image has ${JSON.stringify(image)}, its records ${JSON.stringify(after)}`,
        );
      }
      for (const { id, epoch, incarnationId } of step.after.brokers.values()) {
        const known = step.before.brokers.get(id);
        if (known === undefined || known.epoch < epoch) continue;
        if (known.epoch === epoch && known.incarnationId === incarnationId) continue;
        context.fail("C9 broker epoch", `broker ${id}: ${known.epoch} to ${epoch}`);
      }
    },
  };
}

type State = PartitionStep["after"];

function sameState(left: State, right: State): boolean {
  const text = ({
    isr,
    elr,
    replicas,
    leader,
    leaderEpoch,
    partitionEpoch,
    lastKnownLeader,
  }: State) =>
    JSON.stringify([isr, elr, replicas, leader, leaderEpoch, partitionEpoch, lastKnownLeader]);
  return text(left) === text(right);
}
