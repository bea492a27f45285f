/**
 * A member of a group in Kafka's protocol, in the shape of the SDK's consumer: it joins, divides if it
 * leads, keeps its session, and gives up what goes elsewhere. Eager or cooperative, as its assignor
 * says; assignors and their messages are those of the SDK, since both kinds of members meet in one group.
 */

import type {
  OffsetCommit,
  RebalanceCallbacks,
  Subscription,
  TopicPartition,
} from "../../../../src/client/index.ts";
import { compareText } from "../../../../src/core/base/text.ts";
import { ASSIGNORS } from "../../../../src/core/group/assignors/all.ts";
import type { Assignor } from "../../../../src/core/group/assignors/assignor.ts";
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
  type TopicPartitions,
} from "../../../../src/core/group/classic/consumer-protocol.ts";
import type { Responses } from "../../../../src/core/kafka-wire/messages.ts";
import { OttlaError, toOttlaError } from "../../../../src/core/model/errors.ts";
import { KafkaCoordinator, type MemberIdentity } from "./kafka-coordinator.ts";
import { codeOf, RETRY_MS, throwIfError } from "./kafka-link.ts";
import {
  type BytesBatch,
  KafkaReader,
  type KafkaReaderOptions,
  type Reading,
} from "./kafka-reader.ts";

export interface KafkaMemberOptions extends KafkaReaderOptions {
  readonly groupId: string;
  readonly groupInstanceId: string | null;
  readonly strategy: string;
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly maxPollIntervalMs: number;
  /** 0: the program commits. */
  readonly autoCommitMs: number;
}

const JOIN_GROUP_VERSION = 7;
const SYNC_GROUP_VERSION = 5;
const HEARTBEAT_VERSION = 4;
const CLOSE_MS = 5_000;
const METADATA_MAX_AGE_MS = 2_000;
/** The coordinator is somewhere else, or does not know yet that it is one. */
const MOVED = new Set([
  "COORDINATOR_LOAD_IN_PROGRESS",
  "COORDINATOR_NOT_AVAILABLE",
  "NETWORK_EXCEPTION",
  "NOT_COORDINATOR",
  "REQUEST_TIMED_OUT",
]);

export class KafkaMember {
  readonly #options: KafkaMemberOptions;
  readonly #assignor: Assignor;
  readonly #reader: KafkaReader;
  readonly #coordinator: KafkaCoordinator;
  #callbacks: RebalanceCallbacks = {};
  #topics: readonly string[] = [];
  #identity: MemberIdentity = { memberId: "", generationId: -1 };
  #owned: readonly TopicPartition[] = [];
  /** Of the last assignment, which `sticky` tells when it joins again. */
  #last: { readonly generationId: number; readonly partitions: readonly TopicPartitions[] } = {
    generationId: -1,
    partitions: [],
  };
  /** Of the leader: how many partitions it divided. */
  #divided: ReadonlyMap<string, number> = new Map();
  #refreshedMs = 0;
  /** Behind what the program has processed, of what it owns. */
  readonly #processed = new Map<Reading, number>();
  #commits: Promise<void> = Promise.resolve();
  #committedMs = 0;
  #polledMs = 0;
  #polling = 0;
  #leaving = false;
  #failure: OttlaError | undefined;
  #living: Promise<void> = Promise.resolve();

  constructor(options: KafkaMemberOptions) {
    this.#options = options;
    this.#assignor = ASSIGNORS.get(options.strategy) as Assignor;
    this.#reader = new KafkaReader(options);
    this.#coordinator = new KafkaCoordinator(options);
  }

  async subscribe(what: Subscription): Promise<void> {
    if (what.topics === undefined) throw new RangeError("this client takes no pattern");
    this.#callbacks = what;
    this.#topics = what.topics;
    this.#polledMs = this.#reader.link.nowMs;
    this.#living = this.#live().catch((thrown: unknown) => {
      this.#failure = toOttlaError(thrown);
    });
  }

  groupMetadata(): MemberIdentity | undefined {
    return this.#identity.generationId < 0 ? undefined : this.#identity;
  }

  /** A batch is processed when the next one is asked for, or the iteration ends. */
  async *batches({ signal }: { readonly signal?: AbortSignal } = {}): AsyncGenerator<BytesBatch> {
    for (;;) {
      if (this.#failure !== undefined) throw this.#failure;
      this.#polling++;
      let batch: BytesBatch;
      try {
        batch = await this.#reader.next(signal);
      } finally {
        this.#polling--;
        this.#polledMs = this.#reader.link.nowMs;
      }
      const reading = this.#reader.reading(batch);
      try {
        yield batch;
      } finally {
        const end = (batch.messages.at(-1)?.offset ?? -1) + 1;
        if (reading !== undefined && this.#reader.reading(batch) === reading) {
          this.#processed.set(reading, end);
        }
      }
    }
  }

  /** These offsets; without arguments of all that was processed. */
  commit(offsets?: readonly OffsetCommit[]): Promise<void> {
    const places = offsets ?? this.#processedPlaces();
    const identity = this.#identity;
    if (places.length === 0) return Promise.resolve();
    const foreign = places.find((each) => !this.#owns(each));
    if (foreign !== undefined || identity.generationId < 0) {
      return Promise.reject(new OttlaError("ILLEGAL_GENERATION", "not this member's any more"));
    }
    // One after the other, so that an older one never overtakes.
    const committing = this.#commits.then(() => this.#commit(places, identity));
    this.#commits = committing.catch(() => undefined);
    return committing;
  }

  async committed(): Promise<readonly TopicPartition[]> {
    return await this.#coordinator.committed(this.#owned);
  }

  async close({ timeoutMs = CLOSE_MS }: { readonly timeoutMs?: number } = {}): Promise<void> {
    this.#leaving = true;
    const { groupInstanceId } = this.#options;
    const { memberId } = this.#identity;
    const leave = async (): Promise<void> => {
      await this.#revoke(this.#owned);
      // A static member's place waits for the process that comes after it.
      if (memberId !== "" && groupInstanceId === null) await this.#coordinator.leave(memberId);
    };
    const given = this.#reader.link.sleep(timeoutMs);
    await Promise.race([leave().catch(() => undefined), given]);
    this.#reader.close();
    this.#coordinator.close();
    await Promise.race([this.#living, this.#reader.link.sleep(timeoutMs)]);
  }

  async #live(): Promise<void> {
    while (!this.#leaving) {
      try {
        await this.#join();
        await this.#stay();
      } catch (thrown) {
        const { code } = toOttlaError(thrown);
        if (code === "UNKNOWN_MEMBER_ID" || code === "FENCED_INSTANCE_ID") {
          await this.#lose();
          this.#identity = { memberId: "", generationId: -1 };
          if (code === "FENCED_INSTANCE_ID") throw thrown;
        } else if (code === "ILLEGAL_GENERATION") {
          await this.#lose();
          this.#identity = { ...this.#identity, generationId: -1 };
        } else if (MOVED.has(code)) {
          this.#coordinator.forget();
          await this.#reader.link.sleep(RETRY_MS);
        } else if (code !== "REBALANCE_IN_PROGRESS" && !this.#leaving) throw thrown;
      }
    }
  }

  async #join(): Promise<void> {
    const { groupId, groupInstanceId, maxPollIntervalMs, sessionTimeoutMs } = this.#options;
    if (this.#assignor.protocol === "eager") await this.#revoke(this.#owned);
    this.#divided = new Map();
    const ask = (): Promise<Responses["JoinGroup"]> =>
      this.#coordinator.ask(
        "JoinGroup",
        JOIN_GROUP_VERSION,
        {
          groupId,
          sessionTimeoutMs,
          rebalanceTimeoutMs: maxPollIntervalMs,
          memberId: this.#identity.memberId,
          groupInstanceId,
          protocolType: "consumer",
          protocols: [{ name: this.#assignor.name, metadata: this.#subscription() }],
        },
        maxPollIntervalMs + CLOSE_MS,
      );
    let joined = await ask();
    if (codeOf(joined.errorCode) === "MEMBER_ID_REQUIRED") {
      this.#identity = { memberId: joined.memberId, generationId: -1 };
      joined = await ask();
    }
    throwIfError(joined.errorCode, "JoinGroup");
    const { generationId, memberId } = joined;
    this.#identity = { memberId, generationId };
    // A static leader that is back is not told that it leads before JoinGroup 9 (KIP-814), and nobody
    // would divide new partitions. It takes all for new, and so joins once more.
    if (joined.leader === "") this.#divided = new Map(this.#topics.map((name) => [name, 0]));
    const synced = await this.#coordinator.ask(
      "SyncGroup",
      SYNC_GROUP_VERSION,
      {
        groupId,
        ...this.#identity,
        groupInstanceId,
        protocolType: "consumer",
        protocolName: joined.protocolName,
        assignments: joined.leader === memberId ? await this.#divide(joined) : [],
      },
      maxPollIntervalMs + CLOSE_MS,
    );
    throwIfError(synced.errorCode, "SyncGroup");
    await this.#assigned(decodeAssignment(synced.assignment).partitions);
  }

  #subscription(): Uint8Array {
    const { generationId } = this.#last;
    const ownedPartitions = this.#assignor.protocol === "eager" ? [] : together(this.#owned);
    return encodeSubscription({
      topics: this.#topics,
      userData: this.#assignor.userData(this.#last),
      ownedPartitions,
      generationId,
      rackId: null,
    });
  }

  async #divide({ members }: Responses["JoinGroup"]) {
    const list = members.map(({ groupInstanceId, memberId, metadata }) => ({
      memberId,
      groupInstanceId,
      subscription: decodeSubscription(metadata),
    }));
    const topics = [...new Set(list.flatMap(({ subscription }) => subscription.topics))].sort(
      compareText,
    );
    await this.#reader.link.refresh(topics);
    const counts = new Map(
      topics.flatMap((name) => {
        const count = this.#reader.link.topic(name)?.partitions.length;
        return count === undefined ? [] : [[name, count] as const];
      }),
    );
    this.#divided = new Map(topics.map((name) => [name, counts.get(name) ?? 0]));
    return [...this.#assignor.assign(counts, list)].map(([memberId, partitions]) => ({
      memberId,
      assignment: encodeAssignment({ partitions, userData: null }),
    }));
  }

  async #assigned(partitions: readonly TopicPartitions[]): Promise<void> {
    const target = partitions.flatMap(({ topic, partitions: list }) =>
      list.map((partition) => ({ topic, partition })),
    );
    const revoked = this.#owned.filter((each) => !has(target, each));
    const added = target.filter((each) => !this.#owns(each));
    await this.#revoke(revoked);
    this.#last = { generationId: this.#identity.generationId, partitions };
    this.#owned = [...this.#owned, ...added];
    await this.#callbacks.onAssigned?.(added);
    this.#place(added).catch((thrown: unknown) => {
      this.#failure = toOttlaError(thrown);
    });
    // What was given up here is free for others only now.
    if (revoked.length > 0 && this.#assignor.protocol === "cooperative") {
      throw new OttlaError("REBALANCE_IN_PROGRESS", "something was given up");
    }
  }

  /** Begins to read where the group is; tries until it knows, or they are this member's no more. */
  async #place(added: readonly TopicPartition[]): Promise<void> {
    // Given up and got back is another ownership: others may have gone on meanwhile.
    const isLeft = (each: TopicPartition): boolean => this.#owned.includes(each);
    // Java's commitSync ends before the next rebalance. A KIP-848 group accepts a late commit for a
    // partition that stayed with its member, so fetching first would read committed records again.
    await this.#commits;
    for (let left = added; left.length > 0 && !this.#leaving; left = left.filter(isLeft)) {
      try {
        const committed = await this.#coordinator.committed(left);
        const starts = await this.#reader.resolve(
          committed.map(({ topic, partition, offset }) => ({
            topic,
            partition,
            offset: offset < 0 ? ("beginning" as const) : offset,
          })),
        );
        const begun = left.filter(isLeft);
        for (const start of starts) if (has(begun, start)) this.#reader.place(start);
        return;
      } catch (thrown) {
        const { code, retriable } = toOttlaError(thrown);
        if (!retriable && !MOVED.has(code)) throw thrown;
        if (MOVED.has(code)) this.#coordinator.forget();
        await this.#reader.link.sleep(RETRY_MS);
      }
    }
  }

  /** Whether there is more to divide, as far as the last answer to a refresh says; begins the next. */
  #hasGrown(): boolean {
    const { link } = this.#reader;
    const divided = [...this.#divided];
    if (divided.length > 0 && link.nowMs - this.#refreshedMs >= METADATA_MAX_AGE_MS) {
      this.#refreshedMs = link.nowMs;
      link.refresh([...this.#divided.keys()]).catch(() => undefined);
    }
    return divided.some(([topic, count]) => (link.topic(topic)?.partitions.length ?? 0) > count);
  }

  /** Heartbeats until there is more to divide, or something is wrong; throws what it is. */
  async #stay(): Promise<void> {
    const { autoCommitMs, groupId, groupInstanceId, heartbeatIntervalMs, maxPollIntervalMs } =
      this.#options;
    const { link } = this.#reader;
    while (!this.#leaving) {
      await link.sleep(heartbeatIntervalMs);
      if (this.#hasGrown()) return;
      if (this.#polling === 0 && link.nowMs - this.#polledMs > maxPollIntervalMs) {
        await this.#rest();
        return;
      }
      if (autoCommitMs > 0 && link.nowMs - this.#committedMs >= autoCommitMs) {
        this.#committedMs = link.nowMs;
        this.commit().catch(() => undefined);
      }
      try {
        const body = { groupId, ...this.#identity, groupInstanceId };
        const { errorCode } = await this.#coordinator.ask("Heartbeat", HEARTBEAT_VERSION, body);
        throwIfError(errorCode, "Heartbeat");
      } catch (thrown) {
        if (!MOVED.has(toOttlaError(thrown).code)) throw thrown;
        this.#coordinator.forget();
      }
    }
  }

  /** The program does not ask for more: others shall have its part, until it does. */
  async #rest(): Promise<void> {
    const { memberId } = this.#identity;
    await this.#coordinator.leave(memberId).catch(() => undefined);
    await this.#lose();
    this.#identity = { memberId: "", generationId: -1 };
    while (this.#polling === 0 && !this.#leaving) await this.#reader.link.sleep(RETRY_MS);
  }

  async #revoke(partitions: readonly TopicPartition[]): Promise<void> {
    if (partitions.length === 0) return;
    if (this.#options.autoCommitMs > 0) await this.commit().catch(() => undefined);
    this.#drop(partitions);
    await this.#callbacks.onRevoked?.(partitions);
  }

  async #lose(): Promise<void> {
    const lost = this.#owned;
    if (lost.length === 0) return;
    this.#drop(lost);
    await (this.#callbacks.onLost ?? this.#callbacks.onRevoked)?.(lost);
  }

  #drop(partitions: readonly TopicPartition[]): void {
    this.#owned = this.#owned.filter((each) => !has(partitions, each));
    for (const each of partitions) {
      const reading = this.#reader.reading(each);
      if (reading !== undefined) this.#processed.delete(reading);
      this.#reader.drop(each);
    }
  }

  #processedPlaces(): readonly OffsetCommit[] {
    return [...this.#processed].map(([{ topic, partition }, offset]) => ({
      topic,
      partition,
      offset,
    }));
  }

  /** Under the generation in which it was asked for: a later one may have divided otherwise. */
  async #commit(offsets: readonly OffsetCommit[], identity: MemberIdentity): Promise<void> {
    const { link } = this.#reader;
    const untilMs = link.nowMs + this.#options.requestTimeoutMs;
    for (;;) {
      try {
        await this.#coordinator.commit(offsets, identity);
        return;
      } catch (thrown) {
        const { code } = toOttlaError(thrown);
        if (MOVED.has(code)) this.#coordinator.forget();
        if (!MOVED.has(code) || link.nowMs >= untilMs) throw thrown;
        await link.sleep(RETRY_MS);
      }
    }
  }

  #owns(place: TopicPartition): boolean {
    return has(this.#owned, place);
  }
}

function has(list: readonly TopicPartition[], { topic, partition }: TopicPartition): boolean {
  return list.some((each) => each.topic === topic && each.partition === partition);
}

function together(list: readonly TopicPartition[]): readonly TopicPartitions[] {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of list) {
    topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  }
  return [...topics].map(([topic, partitions]) => ({
    topic,
    partitions: partitions.sort((left, right) => left - right),
  }));
}
