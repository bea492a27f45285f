/**
 * C3: no fenced or unregistered broker is in an ISR.
 * C4: the ELR is empty while the ISR is large enough. While the ISR is too small, a member whose
 * storage fails is remembered.
 * Both are checked after each committed entry. Sources: KIP-841, KIP-966; Kafka's
 * ReplicationControlManager.
 *
 * C3 does not cover a broker in controlled shutdown, which stays in an ISR if it is the last member.
 */
import { minIsrOf } from "../../../../src/core/metadata/image-configs.ts";
import {
  type Invariant,
  type MetadataStep,
  partitionsOf,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";
import { partitionSteps } from "./partition-steps.ts";

const RELEVANT: ReadonlySet<string> = new Set([
  "partition",
  "partition-change",
  "broker-change",
  "register-broker",
  "unregister-broker",
  "config",
]);

/** It may be whole, and the only one that is: forgotten, it could never be elected again. */
function checkRemembered(context: RunContext, step: MetadataStep): void {
  // Who comes with another disk loses its directory too, and its records with it.
  if (step.records.some(({ type }) => type === "register-broker")) return;
  for (const { key, record, before, after } of partitionSteps(step)) {
    if (record.type !== "partition-change" || before === undefined) continue;
    if (record.directories === undefined || record.replicas !== undefined) continue;
    const minIsr = minIsrOf(step.before, topicOfKey(step.before, key) ?? "", before);
    if (record.unclean === true || after.isr.length >= minIsr) continue;
    for (const [place, id] of before.replicas.entries()) {
      const fails = before.directories[place] !== "" && after.directories[place] === "";
      const wasMember = before.isr.includes(id) || before.elr.includes(id);
      if (!fails || !wasMember || after.failed?.includes(id) === true) continue;
      context.fail(
        "C4 whose storage fails is remembered",
        `at ${step.index} broker ${id} leaves ${key}, whose ISR is ${after.isr.join(",")} of at least ${minIsr}`,
      );
    }
  }
}

export function isrMembers(context: RunContext): Invariant {
  return {
    onMetadata(step) {
      const { index, records, after } = step;
      if (!records.some(({ type }) => RELEVANT.has(type))) return;
      checkRemembered(context, step);
      for (const [key, { adding, isr, elr, replicas }] of partitionsOf(after)) {
        for (const id of isr) {
          const broker = after.brokers.get(id);
          if (broker !== undefined && !broker.fenced) continue;
          context.fail(
            "C3 who is fenced is in no ISR",
            `at ${index} broker ${id} is ${broker === undefined ? "unknown" : "fenced"} and in the ISR ${isr.join(",")} of ${key}`,
          );
        }
        const topic = topicOfKey(after, key);
        if (elr.length === 0 || topic === undefined) continue;
        const minIsr = minIsrOf(after, topic, { adding, replicas });
        if (isr.length < minIsr) continue;
        context.fail(
          "C4 a large enough ISR has no ELR",
          `at ${index} ${key} has ISR ${isr.join(",")} of at least ${minIsr} and ELR ${elr.join(",")}`,
        );
      }
    },
  };
}
