/**
 * Scripted transactional producers for stories. They speak the Kafka protocol over the simulated
 * network, so the story's shape needs `kafkaListener: true`; `TRANSACTIONAL` has all that is needed.
 */
import type { TopicPartition } from "../../../src/client/index.ts";
import { topicByName } from "../../../src/metadata/image.ts";
import { toOttlaError } from "../../../src/model/errors.ts";
import { type BrokerId, NONE } from "../../../src/model/ids.ts";
import { TRANSACTION_STATE_TOPIC } from "../../../src/model/internal-topics.ts";
import { KafkaCoordinator } from "../clients/kafka/kafka-coordinator.ts";
import type { KafkaClientOptions } from "../clients/kafka/kafka-link.ts";
import { KafkaReader } from "../clients/kafka/kafka-reader.ts";
import {
  KafkaTransactor,
  type KafkaTransactorOptions,
  type StepResult,
} from "../clients/kafka/kafka-transactor.ts";
import { SimByteStreams } from "../clients/sim-byte-streams.ts";
import { kafkaServers } from "../cluster/cluster-config.ts";
import { hangingIn } from "../invariants/t8-stable-offset.ts";
import { SimNode } from "../world/sim-node.ts";
import { createIncarnation } from "../world/sim-ports.ts";
import { CONTROLLER_ASIDE, type Story, TOPIC } from "./story.ts";

/** Brokers 2, 3 and 4 hold the partition, and each coordinator's topic has one partition. */
export const TRANSACTIONAL = {
  ...CONTROLLER_ASIDE,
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
  story: Story,
  what: string,
  promise: Promise<Value>,
): Promise<Value> {
  let isSettled = false;
  const done = (): void => {
    isSettled = true;
  };
  promise.then(done, done);
  await story.until(what, () => isSettled, 2 * STEP_MS);
  return await promise;
}

/** The options of a Kafka client on a new machine. */
export function clientOn(story: Story, name: string): KafkaClientOptions {
  const { cluster, world } = story;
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
export function coordinatorOf({ image }: Story): BrokerId {
  const topicId = image.topicIds.get(TRANSACTION_STATE_TOPIC) ?? "";
  return image.topics.get(topicId)?.partitions[0]?.leader ?? NONE;
}

/** Until no leader's log has an open transaction, and the last markers are replicated. */
export async function untilMarked(story: Story): Promise<void> {
  await story.until(
    "every transaction has its markers",
    () => hangingIn(story.cluster) === undefined,
    STEP_MS,
  );
  await story.wait(200);
}

/** What a read_committed consumer of the Kafka protocol gets from `offset` on, within a second. */
export async function readWithKafka(
  story: Story,
  offset = 0,
  maxBytes = 1 << 20,
): Promise<readonly string[]> {
  const options = clientOn(story, `reader-${story.world.eventsCount}`);
  const reader = new KafkaReader({ ...options, autoOffsetReset: "none", version: 12, maxBytes });
  reader.assign([{ ...PARTITION, offset }]);
  const values: string[] = [];
  const read = async (): Promise<void> => {
    for (;;)
      values.push(...(await reader.next(undefined)).messages.map(({ value }) => String(value)));
  };
  const reading = read().catch((thrown: unknown) => toOttlaError(thrown).code);
  await story.wait(1_000);
  reader.close();
  story.expectEqual(
    "only the close ends the read",
    await settle(story, "the reader ends", reading),
    "ABORTED",
  );
  return values;
}

/** A group's stable offset of the partition: -1 for none, or the error's code. */
export async function stableOffsetOf(
  story: Story,
  groupId: string,
  client: Partial<KafkaClientOptions> = {},
): Promise<number | string> {
  const options = clientOn(story, `offsets-${story.world.eventsCount}`);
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
  const answer = await settle(story, "the group's offset is fetched", asked);
  coordinator.close();
  return answer;
}

/** Each step waits for its answer, and fails the story if that is an error. */
export class StoryTransactor {
  /** For steps that may fail or that the story does not wait for; see `outcome`. */
  readonly raw: KafkaTransactor;
  readonly #story: Story;

  private constructor(story: Story, raw: KafkaTransactor) {
    this.#story = story;
    this.raw = raw;
  }

  /** A producer on its own machine `name`, after InitProducerId. Its id is `name` by default. */
  static async start(
    story: Story,
    name: string,
    options: Pick<KafkaTransactorOptions, "flow"> & Partial<KafkaTransactorOptions>,
  ): Promise<StoryTransactor> {
    const raw = new KafkaTransactor({
      ...clientOn(story, name),
      transactionalId: name,
      transactionTimeoutMs: 60_000,
      patienceMs: STEP_MS,
      ...options,
    });
    const transactor = new StoryTransactor(story, raw);
    await transactor.must("InitProducerId", raw.init());
    return transactor;
  }

  /** Another client with this one's identity, for requests that come late or by another way. */
  twin(name: string, options: Partial<KafkaTransactorOptions> = {}): StoryTransactor {
    const client = clientOn(this.#story, name);
    const raw = new KafkaTransactor({ ...this.raw.options, ...client, ...options });
    raw.identity = this.raw.identity;
    return new StoryTransactor(this.#story, raw);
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
    return (await settle(this.#story, `${what} is answered`, step)).error ?? "ok";
  }

  async must(what: string, step: Promise<StepResult>): Promise<void> {
    this.#story.expectEqual(`${what} succeeds`, await this.outcome(what, step), "ok");
  }
}

/** As `TRANSACTIONAL`, with brokers 5, 6 and 7 for the transaction log; see `separateCoordinator`. */
export const COORDINATOR_ASIDE = { ...TRANSACTIONAL, brokers: 7 } as const;

export function moveCoordinator(story: Story, replicas: readonly BrokerId[]): Promise<void> {
  return moveLeader(story, TRANSACTION_STATE_TOPIC, replicas);
}

/** Gives a topic's one partition these replicas, and makes the first one its leader. */
export async function moveLeader(
  story: Story,
  topic: string,
  replicas: readonly BrokerId[],
): Promise<void> {
  const place = { topic, partition: 0 };
  const state = () => topicByName(story.image, place.topic)?.partitions[0];
  const move = { partitions: [{ ...place, replicas }], allowReplicationFactorChange: true };
  story.clients.call(1, "reassign", (api) => api.controller("reassign-partitions", move, 5_000));
  await story.until(`${topic} has moved`, () => state()?.replicas.join() === replicas.join());
  const election = { type: "preferred", partitions: [place] } as const;
  story.clients.call(1, "elect", (api) => api.controller("elect-leaders", election, 5_000));
  await story.until(`${topic} has its new leader`, () => state()?.leader === replicas[0]);
  await story.wait(100);
}

/** Starts a producer whose coordinator is broker 5, with followers 6 and 7. */
export async function separateCoordinator(
  ...[story, name, options]: Parameters<typeof StoryTransactor.start>
): Promise<StoryTransactor> {
  const producer = await StoryTransactor.start(story, name, options);
  await moveCoordinator(story, [5, 6, 7]);
  return producer;
}

/** Checks what read_committed consumers of both listeners get, once the markers are written. */
export async function expectCommitted(story: Story, values: readonly string[]): Promise<void> {
  await untilMarked(story);
  story.expectEqual(
    "the gRPC listener serves the committed records",
    await story.everything(),
    values,
  );
  story.expectEqual("so does the Kafka listener", await readWithKafka(story), values);
}
