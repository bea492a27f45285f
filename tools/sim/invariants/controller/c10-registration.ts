/**
 * C10: a broker that returns with another directory, or reports replicas with a lost tail, leaves the
 * ISR and ELR of those partitions before it is unfenced. It is in no ISR at all when it registers.
 * Sources: KIP-966 (unclean shutdown), KIP-858 (directories), KIP-853.
 *
 * Kafka expels every replica of a broker that did not stop cleanly. In Ottla's strict profile, a
 * replica whose log reaches its durable mark stays, and P9 checks it against the disk. In the relaxed
 * profile, a replica stays only after a clean shutdown.
 */
import type { RegisterBroker } from "../../../../src/core/metadata/commands.ts";
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { isStrict } from "../../../../src/core/metadata/image-configs.ts";
import { partitionKey } from "../../../../src/core/model/ids.ts";
import {
  type Invariant,
  partitionsOf,
  type RunContext,
  topicOfKey,
} from "../../observers/run-context.ts";
import { partitionSteps } from "./partition-steps.ts";

const STATEMENT = "C10 who lost something is expelled before it is unfenced";

export function registration(context: RunContext): Invariant {
  /** By incarnation, how it asked to be registered. */
  const asked = new Map<string, RegisterBroker>();
  /** By broker: partitions that it must not be eligible in until it has caught up. */
  const owed = new Map<number, Set<string>>();

  function gone(image: MetadataImage, id: number, directories: readonly string[]): string[] {
    const keys: string[] = [];
    // Where nobody knows of a replica on which disk it lay, every one of them has to be there.
    const former = image.brokers.get(id)?.directories ?? [];
    for (const [key, state] of partitionsOf(image)) {
      const directory = state.directories[state.replicas.indexOf(id)];
      const needed = directory === undefined ? [] : directory === "" ? former : [directory];
      if (!needed.every((one) => directories.includes(one))) keys.push(key);
    }
    return keys;
  }

  /** What it said it has lost, and what nobody vouches for. */
  function lost(image: MetadataImage, id: number, request: RegisterBroker | undefined): string[] {
    if (request === undefined) return [];
    const { cleanShutdownEpoch, lostReplicas } = request;
    const keys = lostReplicas.map(({ topicId, partition }) => partitionKey(topicId, partition));
    if (image.brokers.get(id)?.epoch === cleanShutdownEpoch) return keys;
    for (const [key, { replicas }] of partitionsOf(image)) {
      const topic = topicOfKey(image, key) ?? "";
      if (replicas.includes(id) && !isStrict(image, topic, new Map())) keys.push(key);
    }
    return keys;
  }

  return {
    onControllerRequest({ name, body }) {
      if (name !== "register-broker") return;
      const request = body as RegisterBroker;
      asked.set(request.incarnationId, request);
    },
    onMetadata(step) {
      const { index, records, before, after } = step;
      for (const { key, before: old, after: state } of partitionSteps(step)) {
        // It has caught up since: by the leader's proposal, which C8 judges.
        for (const id of state.isr) if (old?.isr.includes(id) === false) owed.get(id)?.delete(key);
      }
      for (const record of records) {
        if (record.type === "register-broker") {
          const { brokerId: id, incarnationId, directories } = record;
          // A second registration of the same life may say more than the first, which counts.
          owed.set(
            id,
            new Set([
              ...gone(before, id, directories),
              ...lost(before, id, asked.get(incarnationId)),
            ]),
          );
          for (const [key, { isr, elr }] of partitionsOf(after)) {
            const eligible =
              isr.includes(id) || (elr.includes(id) && owed.get(id)?.has(key) === true);
            if (!eligible) continue;
            context.fail(
              STATEMENT,
              `at ${index} broker ${id} registers, ${key} has ISR ${isr.join(",")} and ELR ${elr.join(",")}`,
            );
          }
        } else if (record.type === "broker-change" && record.fenced === false) {
          const id = record.brokerId;
          for (const [key, { isr, elr }] of partitionsOf(before)) {
            if (owed.get(id)?.has(key) !== true) continue;
            if (!isr.includes(id) && !elr.includes(id)) continue;
            context.fail(STATEMENT, `at ${index} broker ${id} is unfenced and eligible in ${key}`);
          }
        }
      }
    },
  };
}
