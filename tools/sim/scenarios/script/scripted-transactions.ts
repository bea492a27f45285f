/**
 * Scripted transactional producers for scripts. They speak the Kafka protocol over the simulated
 * network, so the script's shape needs `kafkaListener: true`; `TRANSACTIONAL` has all that is needed.
 */
import type { TopicPartition } from "../../../../src/client/index.ts";
import { topicByName } from "../../../../src/core/metadata/image.ts";
import { toOttlaError } from "../../../../src/core/model/errors.ts";
import { type BrokerId, NONE } from "../../../../src/core/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { SimNode } from "../../../../src/simulation/world/sim-node.ts";
import { createIncarnation } from "../../../../src/simulation/world/sim-ports.ts";
import { KafkaCoordinator } from "../../clients/kafka/kafka-coordinator.ts";
import type { KafkaClientOptions } from "../../clients/kafka/kafka-link.ts";
import { KafkaReader } from "../../clients/kafka/kafka-reader.ts";
import {
  KafkaTransactor,
  type KafkaTransactorOptions,
  type StepResult,
} from "../../clients/kafka/kafka-transactor.ts";
import { SimByteStreams } from "../../clients/transport/sim-byte-streams.ts";
import { kafkaServers } from "../../cluster/cluster-config.ts";
import { hangingIn } from "../../invariants/transactions/t8-stable-offset.ts";
import { DEDICATED_CONTROLLER, type Script, TOPIC } from "./script.ts";

/** Brokers 2, 3 and 4 hold the partition, and each coordinator's topic has one partition. */
export const TRANSACTIONAL = {
  ...DEDICATED_CONTROLLER,
  kafkaListener: true,
  properties: {
    "transaction.state.log.num.partitions": "1",
    "offsets.topic.num.partitions": "1",
  },
} as const;

export const PARTITION: TopicPartition = { topic: TOPIC, partition: 0 };

const STEP_MS = 30_000;

/** Runs the world until the promise has settled. */
export async function settle<Value>(
  script: Script,
  what: string,
  promise: Promise<Value>,
): Promise<Value> {
  let isSettled = false;
  const done = (): void => {
    isSettled = true;
  };
  promise.then(done, done);
  await script.until(what, () => isSettled, 2 * STEP_MS);
  return await promise;
}

/** The options of a Kafka client on a new machine. */
export function clientOn(script: Script, name: string): KafkaClientOptions {
  const { cluster, world } = script;
  const node = new SimNode({ world, name, prng: world.prng.fork(name) });
  cluster.network.attach(node);
  const { ports } = createIncarnation(node, cluster.network);
  const streams = new SimByteStreams(ports.network);
  return {
    bootstrapServers: kafkaServers(cluster.shape),
    environment: ports,
    connect: (to) => streams.connect(to),
    clientId: name,
    requestTimeoutMs: 3_000,
    readsCommitted: true,
  };
}

/** The leader of the one partition of `__transaction_state`. */
export function coordinatorOf({ image }: Script): BrokerId {
  const topicId = image.topicIds.get(TRANSACTION_STATE_TOPIC) ?? "";
  return image.topics.get(topicId)?.partitions[0]?.leader ?? NONE;
}

/** Until no leader's log has an open transaction, and the last markers are replicated. */
export async function untilMarked(script: Script): Promise<void> {
  await script.until(
    "every transaction has its markers",
    () => hangingIn(script.cluster) === undefined,
    STEP_MS,
  );
  await script.wait(200);
}

/** What a read_committed consumer of the Kafka protocol gets from `offset` on, within a second. */
export async function readWithKafka(
  script: Script,
  offset = 0,
  maxBytes = 1 << 20,
): Promise<readonly string[]> {
  const options = clientOn(script, `reader-${script.world.eventsCount}`);
  const reader = new KafkaReader({ ...options, autoOffsetReset: "none", version: 12, maxBytes });
  reader.assign([{ ...PARTITION, offset }]);
  const values: string[] = [];
  const read = async (): Promise<void> => {
    for (;;)
      values.push(...(await reader.next(undefined)).messages.map(({ value }) => String(value)));
  };
  const reading = read().catch((thrown: unknown) => toOttlaError(thrown).code);
  await script.wait(1_000);
  reader.close();
  script.expectEqual(
    "only the close ends the read",
    await settle(script, "the reader ends", reading),
    "ABORTED",
  );
  return values;
}

/** A group's stable offset of the partition: -1 for none, or the error's code. */
export async function stableOffsetOf(
  script: Script,
  groupId: string,
  client: Partial<KafkaClientOptions> = {},
): Promise<number | string> {
  const options = clientOn(script, `offsets-${script.world.eventsCount}`);
  const coordinator = new KafkaCoordinator({
    ...options,
    ...client,
    groupId,
    groupInstanceId: null,
  });
  const asked = coordinator.committed([PARTITION]).then(
    ([found]) => found?.offset ?? -1,
    (thrown: { readonly code: string }) => thrown.code,
  );
  const answer = await settle(script, "the group's offset is fetched", asked);
  coordinator.close();
  return answer;
}

/** Each step waits for its answer, and fails the script if that is an error. */
export class ScriptedTransactor {
  /** For steps that may fail or that the script does not wait for; see `outcome`. */
  readonly raw: KafkaTransactor;
  readonly #script: Script;

  private constructor(script: Script, raw: KafkaTransactor) {
    this.#script = script;
    this.raw = raw;
  }

  /** A producer on its own machine `name`, after InitProducerId. Its id is `name` by default. */
  static async start(
    script: Script,
    name: string,
    options: Pick<KafkaTransactorOptions, "flow"> & Partial<KafkaTransactorOptions>,
  ): Promise<ScriptedTransactor> {
    const raw = new KafkaTransactor({
      ...clientOn(script, name),
      transactionalId: name,
      transactionTimeoutMs: 60_000,
      patienceMs: STEP_MS,
      ...options,
    });
    const transactor = new ScriptedTransactor(script, raw);
    await transactor.must("InitProducerId", raw.init());
    return transactor;
  }

  /** Another client with this one's identity, for requests that come late or by another way. */
  duplicateBroker(name: string, options: Partial<KafkaTransactorOptions> = {}): ScriptedTransactor {
    const client = clientOn(this.#script, name);
    const raw = new KafkaTransactor({ ...this.raw.options, ...client, ...options });
    raw.identity = this.raw.identity;
    return new ScriptedTransactor(this.#script, raw);
  }

  /** Sends one batch. A value is its own key, unless it is written as `key=value`. */
  async send(...values: readonly string[]): Promise<void> {
    await this.must("AddPartitionsToTxn", this.raw.add(PARTITION));
    await this.must(`the send of ${values.join(", ")}`, this.produce(values));
  }

  /** Only the Produce request, without waiting. */
  async produce(values: readonly string[], sequence?: number): Promise<StepResult> {
    const records = values.map((value) => ({ key: value.split("=")[0] ?? value, value }));
    return await this.raw.produce(await this.raw.seal(PARTITION, records, sequence));
  }

  sendOffset(groupId: string, offset: number): Promise<void> {
    return this.must("TxnOffsetCommit", this.raw.sendOffsets(groupId, [{ ...PARTITION, offset }]));
  }

  /** Returns with the answer; the markers may still be on their way. See `untilMarked`. */
  commit(): Promise<void> {
    return this.must("the commit", this.raw.end(true));
  }

  abort(): Promise<void> {
    return this.must("the abort", this.raw.end(false));
  }

  /** The step's error code, or "ok". */
  async outcome(what: string, step: Promise<StepResult>): Promise<string> {
    return (await settle(this.#script, `${what} is answered`, step)).error ?? "ok";
  }

  async must(what: string, step: Promise<StepResult>): Promise<void> {
    this.#script.expectEqual(`${what} succeeds`, await this.outcome(what, step), "ok");
  }
}

/** As `TRANSACTIONAL`, with brokers 5, 6 and 7 for the transaction log; see `separateCoordinator`. */
export const DEDICATED_COORDINATOR = { ...TRANSACTIONAL, brokers: 7 } as const;

export function moveCoordinator(script: Script, replicas: readonly BrokerId[]): Promise<void> {
  return moveLeader(script, TRANSACTION_STATE_TOPIC, replicas);
}

/** Gives a topic's one partition these replicas, and makes the first one its leader. */
export async function moveLeader(
  script: Script,
  topic: string,
  replicas: readonly BrokerId[],
): Promise<void> {
  const place = { topic, partition: 0 };
  const state = () => topicByName(script.image, place.topic)?.partitions[0];
  const move = { partitions: [{ ...place, replicas }], allowReplicationFactorChange: true };
  script.clients.call(1, "reassign", (api) => api.controller("reassign-partitions", move, 5_000));
  await script.until(`${topic} has moved`, () => state()?.replicas.join() === replicas.join());
  const election = { type: "preferred", partitions: [place] } as const;
  script.clients.call(1, "elect", (api) => api.controller("elect-leaders", election, 5_000));
  await script.until(`${topic} has its new leader`, () => state()?.leader === replicas[0]);
  await script.wait(100);
}

/** Starts a producer whose coordinator is broker 5, with followers 6 and 7. */
export async function separateCoordinator(
  ...[script, name, options]: Parameters<typeof ScriptedTransactor.start>
): Promise<ScriptedTransactor> {
  const producer = await ScriptedTransactor.start(script, name, options);
  await moveCoordinator(script, [5, 6, 7]);
  return producer;
}

/** Checks what read_committed consumers of both listeners get, once the markers are written. */
export async function expectCommitted(script: Script, values: readonly string[]): Promise<void> {
  await untilMarked(script);
  script.expectEqual(
    "the gRPC listener serves the committed records",
    await script.everything(),
    values,
  );
  script.expectEqual("so does the Kafka listener", await readWithKafka(script), values);
}
