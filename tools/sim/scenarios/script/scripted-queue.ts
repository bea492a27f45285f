/** A share group on a script's topic. Its members call a broker directly, one request at a time. */
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { type BrokerId, NONE, type Offset } from "../../../../src/core/model/ids.ts";
import { OFFSETS_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import type { ShareResult } from "../../../../src/server/queues/share/share-api.ts";
import { ShareConnection } from "../../../../src/server/queues/share/share-connection.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { WALL_EPOCH_MS } from "../../../../src/simulation/world/sim-timers.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import { ShareRecordInvariants } from "../../invariants/groups/q-share-records.ts";
import { shareState } from "../../invariants/groups/q-share-state.ts";
import { type Script, TOPIC } from "./script.ts";
import { DEDICATED_COORDINATOR, moveLeader } from "./scripted-transactions.ts";

/** Brokers 2, 3 and 4 hold the partition. Brokers 5, 6 and 7 hold the group and its dead letters. */
export const QUEUE_SHAPE = {
  ...DEDICATED_COORDINATOR,
  properties: {
    ...DEDICATED_COORDINATOR.properties,
    "group.share.min.record.lock.duration.ms": "1000",
  },
} as const;
export const [COORDINATOR, DEAD_LETTER_LEADER] = [5, 6];

const groupId = "workers";
const NAMES = { groupId, topic: TOPIC, deadLetterTopic: "orders.dead" };
const DELIVERY_COUNT_LIMIT = 5;
const TIMEOUT_MS = 5_000;
const FETCH_WAIT_MS = 300;

/** Calls a broker and waits for its answer. */
export async function ask<Value>(
  script: Script,
  to: BrokerId,
  label: string,
  run: (api: ListenerApi) => Promise<Value>,
): Promise<Value> {
  const call = script.clients.call(to, label, run);
  await script.until(`${label} is answered`, () => call.settled);
  script.expect(`${label} succeeds`, call.error === undefined, String(call.error));
  return call.value as Value;
}

export class ScriptedQueue {
  readonly invariants: ShareRecordInvariants;
  readonly #script: Script;
  #membersCount = 0;

  private constructor(script: Script, deliveryCountLimit = DELIVERY_COUNT_LIMIT) {
    this.#script = script;
    this.invariants = new ShareRecordInvariants(script.cluster, NAMES);
    script.cluster.watch([
      this.invariants,
      shareState(script.cluster, groupId, deliveryCountLimit),
    ]);
  }

  /** Creates the group without members. Unless `configs` differ, it retries at once and has a named topic. */
  static async start(script: Script, configs: Record<string, string> = {}): Promise<ScriptedQueue> {
    const queue = new ScriptedQueue(
      script,
      Number(configs["share.delivery.count.limit"] ?? DELIVERY_COUNT_LIMIT),
    );
    const counts = { partitionsCount: NONE, replicationFactor: NONE };
    const assignment = [[DEAD_LETTER_LEADER, 7, COORDINATOR]];
    const topics = [{ name: NAMES.deadLetterTopic, ...counts, assignment, configs: {} }];
    await ask(script, 1, "create topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, TIMEOUT_MS),
    );
    const operations = Object.entries({
      "share.delivery.count.limit": `${DELIVERY_COUNT_LIMIT}`,
      "share.retry.backoff.ms": "0",
      "errors.deadletterqueue.topic.name": NAMES.deadLetterTopic,
      ...configs,
    }).map(([key, value]) => ({ key, value, operation: "set" as const }));
    const resources = [{ resource: "group" as const, name: groupId, operations }];
    await ask(script, 1, "configure the group", (api) =>
      api.controller("alter-configs", { resources, validateOnly: false }, TIMEOUT_MS),
    );
    await ask(script, 1, "find the coordinator", (api) => api.findCoordinator(groupId));
    await moveLeader(script, OFFSETS_TOPIC, [COORDINATOR, 6, 7]);
    await queue.reset(NONE);
    return queue;
  }

  async reset(startOffset: Offset): Promise<void> {
    const partitions = [{ topic: TOPIC, partition: 0, startOffset }];
    const { error } = await ask(this.#script, COORDINATOR, "reset", (api) =>
      api.alterShareGroupOffsets({ groupId, partitions }),
    );
    this.#script.expectEqual("the offsets are reset", error, undefined);
    this.invariants.reset();
  }

  /** Writes one batch. The key of a value such as `a=1` is `a`. */
  async produce(...values: readonly string[]): Promise<void> {
    const script = this.#script;
    const builder = new BatchBuilder(256);
    const timestamp = WALL_EPOCH_MS + Math.floor(script.world.nowMs);
    for (const value of values) {
      builder.appendFields(timestamp, utf8(value.split("=")[0] ?? ""), utf8(value), []);
    }
    const producer = { producerId: NONE, producerEpoch: NONE, baseSequence: NONE };
    const batch = builder.seal({ codec: "none", ...producer, crc32c });
    const { error } = await ask(script, script.leader, "produce", (api) =>
      api.produce({
        topic: TOPIC,
        partition: 0,
        batch,
        acks: -1,
        timeoutMs: TIMEOUT_MS,
        writer: clientWriter(),
      }),
    );
    script.expectEqual("the batch is acknowledged", error, undefined);
  }

  /** A new member with a connection to the current leader. */
  member(): QueueMember {
    return new QueueMember(this.#script, `member-${++this.#membersCount}`);
  }

  /** A member that reports its starts, and takes its locks to the next leader. */
  worker(): QueueMember {
    return new QueueMember(this.#script, `worker-${++this.#membersCount}`, true);
  }

  /** Kills the leader, and waits until its successor knows that it leads. */
  async failOver(): Promise<void> {
    const script = this.#script;
    const { leader } = script;
    script.kill(leader);
    await script.until("another broker leads", () => ![leader, NONE].includes(script.leader));
    await script.untilLeader(script.leader);
  }
}

export class QueueMember {
  /** The id of its next acknowledgements. */
  acknowledgementId: number | undefined;
  readonly #script: Script;
  readonly #memberId: string;
  readonly #isWorker: boolean;
  #brokerId: BrokerId;
  #connection = new ShareConnection();
  #sessionEpoch = 0;

  constructor(script: Script, memberId: string, isWorker = false) {
    this.#isWorker = isWorker;
    this.#script = script;
    this.#memberId = memberId;
    this.#brokerId = script.leader;
  }

  /** Opens a session at the current leader. */
  async follow(): Promise<void> {
    this.#brokerId = this.#script.leader;
    this.#connection = new ShareConnection();
    this.#sessionEpoch = 0;
    await this.fetch(0);
  }

  /** Returns the acquired offsets. */
  async fetch(maxRecords = 100): Promise<readonly Offset[]> {
    const limits = { maxWaitMs: FETCH_WAIT_MS, maxBytes: 100_000, isRecordLimitStrict: true };
    const request = { ...this.#request([]), ...limits, maxRecords, forgotten: [] };
    const fetch = (api: ListenerApi) => api.shareFetch(request).done;
    const { error, partitions } = await ask(this.#script, this.#brokerId, "share fetch", fetch);
    this.#script.expectEqual("the session is valid", error, undefined);
    return (partitions[0]?.acquired ?? []).flatMap(({ firstOffset, lastOffset }) =>
      Array.from({ length: lastOffset - firstOffset + 1 }, (_, index) => firstOffset + index),
    );
  }

  async expectFetch(what: string, offsets: readonly Offset[], maxRecords?: number): Promise<void> {
    this.#script.expectEqual(what, await this.fetch(maxRecords), offsets);
  }

  /** Returns a function that gives "waiting", "confirmed" or the error's code. */
  send(type: keyof typeof ACKNOWLEDGE, ...offsets: readonly Offset[]): () => string {
    const request = this.#request(offsets, ACKNOWLEDGE[type]);
    const call = this.#script.clients.call<ShareResult>(this.#brokerId, type, (api) =>
      api.shareAcknowledge(request),
    );
    return () => {
      if (call.value === undefined) return "waiting";
      const { error, partitions } = call.value;
      return (error ?? partitions[0]?.acknowledgeError)?.code ?? "confirmed";
    };
  }

  async expectOutcome(outcome: () => string, expected: string): Promise<void> {
    await this.#script.until("the acknowledgement is answered", () => outcome() !== "waiting");
    this.#script.expectEqual("the acknowledgement's outcome", outcome(), expected);
  }

  acknowledge(type: keyof typeof ACKNOWLEDGE, ...offsets: readonly Offset[]): Promise<void> {
    return this.expectOutcome(this.send(type, ...offsets), "confirmed");
  }

  disconnect(): Promise<void> {
    return ask(this.#script, this.#brokerId, "disconnect", async () => this.#connection.close());
  }

  #request(offsets: readonly Offset[], type: number = ACKNOWLEDGE.accept) {
    const acknowledgements = offsets.map((offset) => ({
      firstOffset: offset,
      lastOffset: offset,
      types: [type],
    }));
    return {
      connection: this.#connection,
      groupId,
      memberId: this.#memberId,
      isWorker: this.#isWorker,
      sessionEpoch: this.#sessionEpoch++,
      partitions: [
        {
          topicId: this.#script.topicId,
          partition: 0,
          acknowledgements,
          id: this.acknowledgementId,
        },
      ],
    };
  }
}
