/**
 * S3: a broker that finds a log below its durable mark reports that when it registers. R22 covers the
 * metadata log. Sources: KIP-966; LevelDB opens a database that has lost its tail without an error.
 *
 * Exception: if the disk fails during startup, the broker cannot tell. It reports the replica as
 * failed, keeps it offline until it is verified, and reports the loss then. C7 and P1 check that
 * nothing relies on the replica meanwhile.
 */
import type { RegisterBroker } from "../../../../src/core/metadata/commands.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import { type Invariant, partitionByKey, type RunContext } from "../../observers/run-context.ts";

export function lostTail(context: RunContext): Invariant {
  /** By machine and life: what was missing as it began. */
  const missing = new Map<string, ReadonlyMap<string, string>>();
  /** By machine and life: faults of its disk before it began. */
  const faultsBefore = new Map<string, number>();
  return {
    onProcessStart({ node, boot }) {
      const found = new Map<string, string>();
      for (const [key, { end: mark }] of context.states.marks(node.name)) {
        const head = context.states.head(node.name, key);
        const cut = head?.cut?.offset ?? Number.POSITIVE_INFINITY;
        const end = Math.max(
          context.logs.log(node.name, key)?.endOffset ?? 0,
          head?.logStartOffset ?? 0,
        );
        if (end < Math.min(mark, cut)) found.set(key, `${end} of ${mark}`);
      }
      missing.set(`${node.name} ${boot}`, found);
      faultsBefore.set(`${node.name} ${boot}`, node.disk.faultsCount);
    },
    onControllerRequest({ from, name, body }) {
      if (name !== "register-broker") return;
      const id = `${from.node} ${from.boot}`;
      const gone = missing.get(id) ?? new Map<string, string>();
      if (gone.size === 0) return;
      if (context.diskOf(from.node).faultsCount > (faultsBefore.get(id) ?? 0)) return;
      const { lostReplicas } = body as RegisterBroker;
      const told = new Set(lostReplicas.map((one) => partitionKey(one.topicId, one.partition)));
      for (const [key, what] of gone) {
        if (told.has(key) || partitionByKey(context.newestImage(), key) === undefined) continue;
        context.fail(
          "S3 a lost tail is reported",
          `${from.node} registers without a word of ${key}, of which it has ${what}`,
        );
      }
    },
  };
}
