/** The transactional programs of a run, and the last look at the transformers' offsets. */
import { kafkaOptions } from "../client-kinds.ts";
import type { ClientInstance } from "../client-process.ts";
import { type ClientShared, errorCode, historyKey } from "../client-shared.ts";
import { KafkaCoordinator } from "../kafka/kafka-coordinator.ts";
import { inputPartitions, transactOnKafka, transformOnKafka } from "./kafka-transactions.ts";
import { transactOnSdk, transformOnSdk } from "./sdk-transactions.ts";
import { TRANSFORM_GROUP, type TransactionsPlan } from "./transaction-plan.ts";

export interface Program {
  readonly name: string;
  readonly live: (instance: ClientInstance) => Promise<void>;
}

export function transactionalPrograms(
  shared: ClientShared,
  { producers, transformers }: Pick<TransactionsPlan, "producers" | "transformers"> = {
    producers: [],
    transformers: [],
  },
): readonly Program[] {
  return [
    ...producers.map(({ flow, ...plan }, index) => ({
      name: `transactor-${index + 1}`,
      live: (instance: ClientInstance) =>
        flow === "sdk"
          ? transactOnSdk(shared, { ...plan, flow }, instance)
          : transactOnKafka(shared, { ...plan, flow }, instance),
    })),
    ...transformers.map(({ flow, ...plan }, index) => ({
      name: `transformer-${index + 1}`,
      live: (instance: ClientInstance) =>
        flow === "sdk"
          ? transformOnSdk(shared, { ...plan, flow }, instance)
          : transformOnKafka(shared, { ...plan, flow }, instance),
    })),
  ];
}

/** Writes the transformers' stable offsets into the history. False if they could not be read. */
export async function fetchFinalOffsets(
  shared: ClientShared,
  instance: ClientInstance,
): Promise<boolean> {
  const { history } = shared;
  const p = instance.process;
  const options = { groupId: TRANSFORM_GROUP, groupInstanceId: null };
  const coordinator = new KafkaCoordinator({
    ...kafkaOptions(shared, instance, 5_000),
    ...options,
  });
  const inputs = inputPartitions(shared);
  const keys = inputs.map(({ topic, partition }) => historyKey(topic, partition));
  const of = history.write({ p, type: "invoke", f: "fetchOffsets", group: TRANSFORM_GROUP, keys });
  try {
    const entries = (await coordinator.committed(inputs))
      .filter(({ offset }) => offset >= 0)
      .map(({ topic, partition, offset }) => [historyKey(topic, partition), offset]);
    history.write({ p, type: "ok", f: "fetchOffsets", of, offsets: Object.fromEntries(entries) });
    return true;
  } catch (thrown) {
    history.write({ p, type: "fail", f: "fetchOffsets", of, error: errorCode(thrown) });
    return false;
  } finally {
    coordinator.close();
  }
}
