/**
 * S1 and S2: recovery keeps every intact batch in the contiguous run from the log's start, unless a
 * truncation had begun. It may cut only what follows a gap or damage. Data written before a crash, or
 * synced before a power loss, therefore survives. Sources: LevelDB's guarantees as measured;
 * KAFKA-3919 (offsets out of order).
 */
import type { Offset } from "../../../../src/core/model/ids.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { ObservedLog } from "../../observers/logs/observed-logs.ts";
import { type Invariant, partitionByKey, type RunContext } from "../../observers/run-context.ts";

const CRC_FROM = 21;

export function recovery(context: RunContext): Invariant {
  /** By machine and partition, of the life that begins: up to where its log is unbroken. */
  const whole = new Map<string, Offset>();

  function unbrokenEnd(log: ObservedLog): Offset {
    let end = log.batches[0]?.baseOffset ?? 0;
    let epoch = -1;
    for (const batch of log.batches) {
      if (batch.baseOffset !== end || batch.leaderEpoch < epoch) break;
      end = batch.endOffset;
      epoch = batch.leaderEpoch;
    }
    const cut = context.states.head(log.node, log.key)?.cut;
    return cut === null || cut === undefined ? end : cut.reset ? 0 : Math.min(end, cut.offset);
  }

  /** Looked for only when something was removed: bits may have flipped at rest. */
  function isDamaged(log: ObservedLog): boolean {
    return log.batches.some(
      ({ bytes, crc }) => crc32c(bytes.subarray(CRC_FROM)) >>> 0 !== crc >>> 0,
    );
  }

  return {
    onProcessStart({ node }) {
      for (const id of [...whole.keys()]) if (id.startsWith(`${node.name} `)) whole.delete(id);
      for (const log of context.logs.all()) {
        if (log.node === node.name) whole.set(`${log.node} ${log.key}`, unbrokenEnd(log));
      }
    },
    onRemoved(log, batch, how) {
      if (how === "lost" || context.isRunning(log.node)) return;
      if (context.incarnationOf(log.node) === undefined) return;
      const end = whole.get(`${log.node} ${log.key}`) ?? 0;
      if (batch.endOffset > end || context.diskOf(log.node).faultsCount > 0) return;
      const start = context.states.head(log.node, log.key)?.logStartOffset ?? 0;
      const exists = partitionByKey(context.newestImage(), log.key) !== undefined;
      if (how === "directory" && (!exists || batch.endOffset <= start)) return;
      if (isDamaged(log)) return;
      context.fail(
        "S2 recovery keeps what is whole",
        `${log.node} removes ${log.key}:${batch.baseOffset} (${how}) as it starts, its log was unbroken up to ${end}`,
      );
    },
  };
}
