/**
 * The public consumer API: assignment, commits and closing. See `iterators.ts` and `run.ts` for
 * delivery.
 */

import type { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import { checkString, invalidArgument } from "../arguments.ts";
import { ChangeSignal } from "../change-signal.ts";
import { ClusterClient } from "../cluster/cluster-client.ts";
import { callLeaders, QUICK_ATTEMPT_MS } from "../cluster/leader-calls.ts";
import { closedError } from "../errors.ts";
import type { ConsumerEvents, Listener } from "../observability/events.ts";
import { traceHandlers, traceMessage } from "../observability/instrument.ts";
import { type ConsumerStatus, type StatusOptions, withProblems } from "../observability/status.ts";
import type { Bytes } from "../serializers.ts";
import { checkTopicName } from "../topic-name.ts";
import { AbandonedMessages } from "./abandoned.ts";
import { Acknowledgements } from "./acknowledgements.ts";
import {
  type CallSettings,
  checkPartition,
  checkStart,
  checkSubscription,
  checkTopicPartition,
  closeTimeoutOf,
  invalid,
  listOf,
  messagesOf,
  partitionsOf,
} from "./arguments.ts";
import type { Message } from "./core/messages.ts";
import type { PartitionState, StartOffset } from "./core/partition-state.ts";
import { Pauses } from "./core/pauses.ts";
import { SeekGuard } from "./core/seek-guard.ts";
import { Deliveries } from "./core/unacknowledged.ts";
import { DeadLetters } from "./dead-letters.ts";
import { ConsumerDriver } from "./driver.ts";
import { GroupDriver } from "./group/driver.ts";
import { forgetTopicIds, noteTopicIds } from "./group/metadata.ts";
import type { RebalanceCallbacks } from "./group/rebalance-steps.ts";
import { HandedOn } from "./handed-on.ts";
import { Iterators } from "./iterators.ts";
import { type MessageBatch, MessageReader } from "./message-reader.ts";
import {
  type AsyncConsumerOptions,
  checkConsumerOptions,
  consumerOptions,
  type ResolvedConsumerOptions,
} from "./options.ts";
import { RequestedCommits } from "./requested-commits.ts";
import { Runner } from "./run.ts";
import { batchesOptions, checkMessagesOptions } from "./run-options.ts";
import { SlowHandlers } from "./slow-handlers.ts";
import { Transformer } from "./transform.ts";
import type { TransformOptions } from "./transform-options.ts";
import type {
  Assignment,
  BatchesOptions,
  CommittedOffset,
  ConsumerCloseOptions,
  GroupMetadata,
  MessagesOptions,
  OffsetCommit,
  OffsetForTime,
  PartitionOffset,
  RunOptions,
  Subscription,
  TimestampQuery,
  TopicPartition,
} from "./types.ts";

/** How long `assign` waits for the consumer to finish leaving its group. */
const LEAVE_MS = 30_000;

/**
 * Reads records in order per partition, across reconnects and leader changes. With manual
 * assignment, each record is delivered once:
 *
 *     await using consumer = new Consumer({ bootstrapServers: "127.0.0.1:9192" });
 *     await consumer.assign([{ topic: "orders", partition: 0, offset: "beginning" }]);
 *     for await (const message of consumer) console.log(message.offset, message.value);
 *
 * A consumer group divides partitions among its members and stores their offsets. Each record is
 * delivered at least once:
 *
 *     await using consumer = new Consumer({ bootstrapServers, groupId: "billing" });
 *     await consumer.subscribe({ topics: ["orders"] });
 *     for await (const message of consumer) await bill(message);
 *
 * A message counts as processed when its handler returns, its `for await` loop goes on, or it is passed
 * to `acknowledge`. A stream or a call of `next()` processes nothing by reading. With
 * `enableAutoCommit`, processed offsets are committed every `autoCommitIntervalMs`, before partitions
 * are revoked, and on `close`. When a loop or a stream ends, its unprocessed messages are delivered again.
 *
 * Iteration continues until `close`. A new loop continues at the first unprocessed message. Iteration
 * throws OFFSET_OUT_OF_RANGE (with `autoOffsetReset` "none"), CORRUPT_MESSAGE, INVALID_RECORD (a
 * `DeserializationError`), UNKNOWN_TOPIC_OR_PARTITION, NO_BROKER_REACHABLE (no broker was ever reached)
 * or ABORTED. A partition that the error names stops until a seek; the others continue in the next
 * loop. After MESSAGE_ABANDONED or SLOW_HANDLER, the next loop gets the message again.
 *
 * In a group, iteration also throws the errors of rebalance callbacks, and errors that end the
 * membership: FENCED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED, INCONSISTENT_GROUP_PROTOCOL and
 * INVALID_SESSION_TIMEOUT, and with `groupProtocol` "consumer" UNSUPPORTED_ASSIGNOR,
 * INVALID_REGULAR_EXPRESSION and UNRELEASED_INSTANCE_ID. The latter recur until `subscribe` is called again.
 */
export class Consumer<Key = Buffer | null, Value = Buffer | null>
  implements AsyncDisposable, AsyncIterable<Message<Key, Value>>
{
  readonly #cluster: ClusterClient;
  readonly #options: ResolvedConsumerOptions;
  readonly #driver: ConsumerDriver;
  readonly #group: GroupDriver | undefined;
  readonly #reader: MessageReader<Key, Value>;
  readonly #iterators: Iterators<Key, Value>;
  readonly #runner: Runner<Key, Value>;
  readonly #transformer: Transformer<Key, Value> | undefined;
  readonly #closeCalled = new AbortController();
  readonly #deadLetters: DeadLetters;
  readonly #settings: CallSettings;
  readonly #deliveries = new Deliveries();
  readonly #pauses = new Pauses();
  readonly #abandoned: AbandonedMessages;
  readonly #acknowledgements: Acknowledgements;
  readonly #handedOn: HandedOn;
  readonly #slow: SlowHandlers | undefined;
  readonly #commits: RequestedCommits | undefined;
  /** Notified when a batch or an offset arrives, the group changes, or the consumer closes. */
  readonly #change = new ChangeSignal();
  readonly #seeks = new SeekGuard();
  #assignments = 0;
  /** True if the partitions came from `assign`, not from the group. */
  #isManuallyAssigned = false;
  /** Set when `close` is called. No more messages are delivered. */
  #ending = false;
  #closing: Promise<void> | undefined;
  #closed = false;

  constructor(options: AsyncConsumerOptions<Key, Value>) {
    checkConsumerOptions(options);
    this.#cluster = new ClusterClient(options);
    this.#options = consumerOptions(options, this.#cluster.options.requestTimeoutMs);
    const { group } = this.#options;
    this.#settings = {
      enableAutoCommit: group?.enableAutoCommit ?? false,
      autoOffsetReset: this.#options.core.autoOffsetReset,
    };
    this.#deadLetters = new DeadLetters(options, group?.core.groupId);
    const fetching = { ...this.#options.core, pauses: this.#pauses };
    this.#driver = new ConsumerDriver(this.#cluster, fetching, {
      onReady: () => this.#change.notify(),
      onTopicGone: () => {
        if (this.#group?.isSubscribed !== true) return false;
        this.#group.refreshTopics();
        return true;
      },
    });
    const parts = { cluster: this.#cluster, driver: this.#driver, deliveries: this.#deliveries };
    this.#abandoned = new AbandonedMessages(parts);
    if (group !== undefined) {
      this.#group = new GroupDriver(
        this.#cluster,
        {
          ...group,
          fetching: this.#driver,
          deliveries: this.#deliveries,
          change: this.#change,
          autoOffsetReset: this.#options.core.autoOffsetReset,
          readCommitted: this.#options.core.readCommitted,
        },
        (nowMs) => {
          this.#slow?.watch(nowMs);
          this.#acknowledgements.watch(nowMs);
        },
      );
      this.#slow = new SlowHandlers({ ...parts, group: this.#group }, group.core);
      this.#commits = new RequestedCommits({ ...parts, offsets: this.#group.offsets });
    }
    this.#acknowledgements = new Acknowledgements({
      ...parts,
      abandoned: this.#abandoned,
      change: this.#change,
      group: this.#group,
      seeks: this.#seeks,
    });
    this.#handedOn = new HandedOn({
      ...parts,
      change: this.#change,
      offsets: this.#group?.offsets,
      isClosed: () => this.#closed,
    });
    this.#reader = new MessageReader({
      driver: this.#driver,
      cluster: this.#cluster,
      checkCrcs: this.#options.checkCrcs,
      deserializers: {
        key: options.keyDeserializer ?? undefined,
        value: options.valueDeserializer ?? undefined,
      },
      change: this.#change,
      hasError: () => this.#group?.failure !== undefined || this.#handedOn.error !== undefined,
      takeError: () => this.#group?.takeError(),
    });
    const shared = {
      ...parts,
      group: this.#group,
      reader: this.#reader,
      abandoned: this.#abandoned,
      acknowledgements: this.#acknowledgements,
      handedOn: this.#handedOn,
      seeks: this.#seeks,
      slow: this.#slow,
      commits: this.#commits,
      change: this.#change,
    };
    this.#iterators = new Iterators({ ...shared, hasSubscription: () => this.#assignments > 0 });
    this.#runner = new Runner({
      ...shared,
      iterators: this.#iterators,
      deadLetters: this.#deadLetters,
      settings: this.#settings,
      isClosing: () => this.#ending,
    });
    this.#transformer =
      this.#group &&
      new Transformer({
        ...shared,
        group: this.#group,
        iterators: this.#iterators,
        closing: this.#closeCalled.signal,
      });
    this.#cluster.observer.start("consumer", () => this.status());
  }

  /**
   * Joins the group, or changes the subscription. Resolves when the first assignment, which may be
   * empty, has arrived and each partition's start offset is known. Rejects with the errors that
   * iteration throws. `close` resolves it.
   */
  subscribe(subscription: Subscription): Promise<void> {
    const subscribed = this.#subscribe(subscription);
    // A caller that does not await the promise gets the error from the iteration.
    subscribed.catch(() => undefined);
    return subscribed;
  }

  /** Revokes the assigned partitions and leaves the group, as `close` does. */
  async unsubscribe(options: ConsumerCloseOptions = {}): Promise<void> {
    this.#checkOpen();
    const timeoutMs = closeTimeoutOf("unsubscribe()", options);
    if (this.#group?.isIn !== true) return;
    // Releases a pending `subscribe`, whose assignment will never arrive.
    this.#assignments++;
    await this.#leave(timeoutMs);
  }

  /**
   * Replaces the assignment with these partitions. Resolves when each partition's start offset is
   * known, so that "end" has become a fixed offset. Rejects with the errors that iteration throws.
   */
  assign(partitions: readonly Assignment[]): Promise<void> {
    const assigned = this.#assign(partitions);
    // A caller that does not await the promise gets the error from the iteration.
    assigned.catch(() => undefined);
    return assigned;
  }

  /** Returns the assignment. The partitions keep their order. */
  assignment(): readonly TopicPartition[] {
    return this.#driver.core.states().map(({ partition, topic }) => ({ topic, partition }));
  }

  /**
   * Moves a partition's position. Records that were fetched and not delivered are dropped. If the topic
   * was created again since the last message, an offset stands for the new topic's beginning.
   */
  seek(target: TopicPartition & { readonly offset: StartOffset }): void {
    checkTopicPartition("target", target);
    checkStart(target.offset);
    const state = this.#state(target);
    this.#seeks.onSeek(state, target.offset, this.#acknowledgements.knowsProgress);
    state.outstanding = undefined;
    this.#handedOn.onSeek(state);
    this.#deliveries.forget(state);
    this.#abandoned.forget(state);
    const { deliveredTopicId, failed, topicId } = state;
    // A failed partition has reported the new topic, so the application knows which one it means.
    if (failed) state.deliveredTopicId = "";
    const isReplaced = !failed && deliveredTopicId !== "" && deliveredTopicId !== topicId;
    const isOutdated = isReplaced && typeof target.offset === "number";
    this.#driver.core.seek(state, isOutdated ? "beginning" : target.offset);
    this.#driver.touch();
  }

  /** Seeks to the first record at or after the timestamp. Default: in all assigned partitions. */
  seekToTimestamp(
    timestampMs: number,
    partitions: readonly TopicPartition[] = this.assignment(),
  ): void {
    for (const { partition, topic } of partitionsOf("partitions", partitions)) {
      this.seek({ topic, partition, offset: { timestampMs } });
    }
  }

  /** Stops delivery from these partitions until `resume`, also if a rebalance takes them and gives them back. */
  pause(partitions: readonly TopicPartition[]): void {
    for (const [partition, state] of this.#pausable(partitions)) {
      if (state === undefined) this.#pauses.pause(partition);
      else this.#driver.core.pause(state);
    }
    this.#driver.touch();
  }

  /** Ends the pause of these partitions, also of those that a rebalance has taken. */
  resume(partitions: readonly TopicPartition[]): void {
    for (const [partition, state] of this.#pausable(partitions)) {
      if (state === undefined) this.#pauses.resume(partition);
      else this.#driver.core.resume(state);
    }
    this.#driver.touch();
  }

  /** Returns the paused partitions, including those that a rebalance has taken since. */
  paused(): readonly TopicPartition[] {
    const states = this.#driver.core.states().filter((state) => state.paused);
    const assigned = states.map(({ partition, topic }) => ({ topic, partition }));
    return [...assigned, ...this.#pauses.partitions()];
  }

  /**
   * Marks a message or batch as processed: in a stream's last stage, after `next()`, or before a loop's
   * `break`. A commit includes it once the messages before it are processed too. It does nothing after
   * `close`, or if the partition has moved. If a loop or a handler has already gone on without waiting
   * for the message, the consumer stops with MESSAGE_ABANDONED, also in those two cases.
   */
  acknowledge(item: Message<Key, Value> | MessageBatch<Key, Value>): void {
    const messages = messagesOf(item);
    if (!this.#handedOn.check(messages)) return;
    const state = this.#driver.core.state(messages[0].topic, messages[0].partition);
    if (state === undefined) return;
    const offsets = messages.map(({ offset }) => offset);
    this.#deliveries.acknowledge(state, offsets);
    this.#abandoned.acknowledge(state, offsets);
    this.#acknowledgements.acknowledge(state, offsets);
  }

  /** Returns the next message's offset, once it is known. */
  position(partition: TopicPartition): Offset | undefined {
    checkTopicPartition("partition", partition);
    return this.#state(partition).position;
  }

  /** Returns each partition's log start offset. */
  beginningOffsets(partitions: readonly TopicPartition[]): Promise<readonly PartitionOffset[]> {
    return this.#listOffsets(partitions, () => -2);
  }

  /** Returns each partition's high watermark, or with "read_committed" the last stable offset. */
  endOffsets(partitions: readonly TopicPartition[]): Promise<readonly PartitionOffset[]> {
    return this.#listOffsets(partitions, () => -1);
  }

  async offsetsForTimes(queries: readonly TimestampQuery[]): Promise<readonly OffsetForTime[]> {
    for (const { timestampMs } of listOf("queries", queries)) checkStart({ timestampMs });
    const results = await this.#listOffsets(queries, ({ timestampMs }) => timestampMs);
    return results.map((result) => ({
      ...result,
      offset: result.offset < 0 ? null : result.offset,
    }));
  }

  /**
   * Commits offsets for the group. Without arguments it commits the processed messages, and a message
   * that is in progress follows when it is processed. Rejects with ILLEGAL_GENERATION (the partition is no longer assigned
   * to this member), OFFSET_METADATA_TOO_LARGE, UNKNOWN_TOPIC_OR_PARTITION, UNKNOWN_TOPIC_ID (the
   * topic was recreated since it was read) or REQUEST_TIMED_OUT.
   */
  async commit(offsets?: readonly OffsetCommit[]): Promise<void> {
    this.#checkOpen();
    const group = this.#grouped("commit");
    if (offsets === undefined) {
      this.#acknowledgements.onCommitRequested();
      this.#handedOn.onCommitRequested();
      return await this.#commits?.commit();
    }
    const seen = new Set<unknown>();
    const commits = partitionsOf("offsets", offsets).map((entry) => {
      const { offset, partition, topic } = entry;
      const metadata = entry.metadata ?? "";
      checkString("metadata", metadata);
      if (!Number.isSafeInteger(offset) || offset < 0) {
        throw invalidArgument("offset", offset, "an integer of at least 0");
      }
      const state = this.#driver.core.state(topic, partition);
      const key = state ?? `${topic}-${partition}`;
      if (seen.has(key)) throw invalid("offsets", `${topic}-${partition}`, "each partition once");
      seen.add(key);
      const leaderEpoch = state?.epochOfCommit(offset) ?? NONE;
      const topicId = state?.deliveredTopicId || (state?.topicId ?? "");
      return { state, commit: { topic, topicId, partition, offset, leaderEpoch, metadata } };
    });
    this.#acknowledgements.onOffsetsPassed();
    await group.offsets.commit(commits.map(({ commit }) => commit));
    for (const { state, commit } of commits) {
      if (state === undefined) continue;
      this.#deliveries.advance(state, commit);
      this.#abandoned.advance(state, commit);
      this.#acknowledgements.finish({ state, from: 0, end: commit.offset });
    }
  }

  /** Returns the group's committed offsets. Default: for all assigned partitions. */
  async committed(
    partitions: readonly TopicPartition[] = this.assignment(),
  ): Promise<readonly CommittedOffset[]> {
    this.#checkOpen();
    const group = this.#grouped("committed");
    const found = await group.offsets.committed(
      partitionsOf("partitions", partitions).map(({ partition, topic }) => ({ topic, partition })),
    );
    return found.map(({ leaderEpoch, metadata, offset, partition, topic }) => ({
      topic,
      partition,
      offset: offset < 0 ? null : offset,
      leaderEpoch,
      metadata,
    }));
  }

  /** Returns the group, member id and generation; undefined outside a group. */
  groupMetadata(): GroupMetadata | undefined {
    const group = this.#group;
    if (group === undefined || group.core.member.generationId === NONE) return undefined;
    const metadata = group.metadata(group.core.member);
    noteTopicIds(this, metadata, this.#driver.core.states());
    return metadata;
  }

  [Symbol.asyncIterator](): AsyncIterableIterator<Message<Key, Value>> {
    return this.messages();
  }

  /** Iterates one message at a time. */
  messages(options: MessagesOptions = {}): AsyncIterableIterator<Message<Key, Value>> {
    checkMessagesOptions(options, this.#settings);
    return this.#iterators.messages(options);
  }

  /**
   * Iterates one batch at a time, which is the fastest way to consume. A batch holds what has been
   * fetched for one partition, up to `maxMessages` and `maxBytes`.
   */
  batches(options: BatchesOptions = {}): AsyncIterableIterator<MessageBatch<Key, Value>> {
    return this.#iterators.batches(batchesOptions(options, this.#settings), options);
  }

  /**
   * Calls the handler for each message or batch in turn. With `partitionsConsumedConcurrently`
   * above 1, it handles several partitions at once, and with `orderBy: "key"` several keys. Resolves
   * when the consumer is closed or the signal aborts, and rejects with the errors that iteration
   * throws, except that `deadLetter` or `onError` takes an undecodable record. It first waits for running
   * handlers. If `close` was called, it also waits until that has committed and left the group.
   */
  run(options: RunOptions<Key, Value>): Promise<void> {
    const running = this.#runner.run(traceHandlers(options, this.#cluster.observer.tracing));
    // `close` waits for the runner's promise, not for this one, so neither waits for the other.
    return running.finally(() => this.#closing?.catch(() => undefined));
  }

  /**
   * Calls the handler for each message or batch in a transaction of `producer`. The transaction also
   * commits the group's offsets, so each message affects the output exactly once:
   *
   *     await consumer.transform({
   *       producer,
   *       eachMessage: (order, tx) => tx.send({ topic: "invoices", value: bill(order) }),
   *     });
   *
   * After an abort by a rebalance, a failover or a timeout, the handler gets the messages again.
   * Resolves as `run` does. Rejects with what the handler or the iteration throws, PRODUCER_FENCED,
   * or TRANSACTION_ABORTED if a record cannot be sent; the consumer is then back at its last commit.
   * The first call turns `enableAutoCommit` off permanently.
   */
  async transform<OutKey = Bytes, OutValue = Bytes>(
    options: TransformOptions<Key, Value, OutKey, OutValue>,
  ): Promise<void> {
    this.#checkNotClosing();
    if (this.#transformer === undefined) throw noGroup("transform");
    await this.#runner
      .track(this.#transformer.run(options))
      .finally(() => this.#closing?.catch(() => undefined));
  }

  /**
   * Ends iterations, waits for handlers, auto-commits, leaves the group and disconnects.
   * Idempotent. A handler may call it but should not await it, because it would wait for itself
   * until the timeout.
   */
  close(options: ConsumerCloseOptions = {}): Promise<void> {
    try {
      this.#closing ??= this.#close(closeTimeoutOf("close()", options));
      return this.#closing;
    } catch (thrown) {
      return Promise.reject(thrown);
    }
  }

  /** Adds an event listener. Returns a function that removes it. */
  on<Name extends keyof ConsumerEvents>(
    name: Name,
    listener: Listener<ConsumerEvents[Name]>,
  ): () => void {
    return this.#cluster.observer.on(name, listener);
  }

  /** Returns the consumer's health and lag. It does not wait for a broker. */
  status(options?: StatusOptions): ConsumerStatus {
    const status = this.#driver.status(this.#group?.core.member.failure, options);
    const warnings = [
      ...status.warnings,
      ...this.#abandoned.warnings(),
      ...this.#acknowledgements.warnings(),
    ];
    const problems = this.#slow?.problems() ?? [];
    if (this.#handedOn.error !== undefined) problems.push(this.#handedOn.error.message);
    return { ...status, ...withProblems(status, problems), warnings };
  }

  /** Calls `handler` in the message's OpenTelemetry span, as `run` does. For `for await` loops. */
  trace<Result>(message: Message<Key, Value>, handler: () => Result): Promise<Awaited<Result>> {
    return traceMessage(this.#cluster.observer.tracing, message, handler);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  async #close(timeoutMs: number): Promise<void> {
    this.#ending = true;
    this.#closeCalled.abort();
    this.#iterators.close();
    const read = this.#reader.close();
    const leftMs = await this.#runner.waitForHandlers(timeoutMs);
    const group = this.#group;
    if (group?.isIn === true) await this.#leave(leftMs);
    else if (group !== undefined) await this.#commitLast(group, leftMs);
    this.#closed = true;
    this.#group?.close();
    this.#slow?.close();
    forgetTopicIds(this);
    this.#driver.close();
    this.#cluster.close();
    // Wakes an `assign` that is still waiting for an offset.
    this.#change.notify();
    await Promise.all([read, this.#deadLetters.close()]);
    this.#handedOn.onClosed();
  }

  async #subscribe(subscription: Subscription): Promise<void> {
    this.#checkNotClosing();
    const group = this.#grouped("subscribe");
    const wanted = checkSubscription(subscription, this.#settings, this.#options.group?.protocol);
    // Only a manual assignment is cleared here. If the consumer is still leaving its group, the
    // group's partitions are revoked by that.
    if (this.#isManuallyAssigned) {
      this.#driver.core.clear();
      this.#reader.drop();
      this.#isManuallyAssigned = false;
    }
    const callbacks: RebalanceCallbacks = subscription;
    const generation = ++this.#assignments;
    group.subscribe(wanted, callbacks);
    // Waiting for the assignment counts as polling, so that `maxPollIntervalMs` does not expire
    // meanwhile.
    const waited = group.waits();
    await this.#assigned(group, generation).finally(waited);
  }

  async #assigned(group: GroupDriver, generation: number): Promise<void> {
    while (generation === this.#assignments) {
      const { failure } = group;
      if (failure !== undefined) throw failure.error;
      const states = this.#driver.core.states();
      const failed = states.find((state) => state.failed && !state.held);
      if (failed?.lastError !== undefined) throw failed.lastError;
      if (group.isAssigned && states.every((state) => state.position !== undefined)) return;
      await this.#change.next;
      if (this.#ending) return;
    }
  }

  async #assign(assignments: readonly Assignment[]): Promise<void> {
    this.#checkNotClosing();
    const partitions = listOf("partitions", assignments);
    const seen = new Set<string>();
    for (const { offset = "beginning", partition, topic } of partitions) {
      checkTopicName(topic);
      checkStart(offset);
      checkPartition(partition);
      const key = `${topic}-${partition}`;
      if (seen.has(key)) throw invalid("partitions", key, "each partition once");
      seen.add(key);
    }
    // Finish leaving first, so that the revoked partitions are committed.
    if (this.#group?.isLeaving === true) await this.#leave(LEAVE_MS);
    if (this.#group?.isSubscribed === true) {
      throw invalid("assign", "called while subscribed", "a call to unsubscribe first");
    }
    this.#checkNotClosing();
    const { core } = this.#driver;
    core.clear();
    this.#reader.drop();
    this.#abandoned.forget();
    this.#isManuallyAssigned = true;
    const generation = ++this.#assignments;
    const states = partitions.map(({ offset = "beginning", partition, topic }) =>
      core.add(topic, partition, offset),
    );
    for (const topic of core.topics()) this.#driver.publish(topic);
    this.#driver.touch();
    while (generation === this.#assignments) {
      const failed = states.find((state) => state.failed);
      if (failed?.lastError !== undefined) throw failed.lastError;
      if (states.every((state) => state.position !== undefined || state.failed)) return;
      await this.#change.next;
      if (this.#ending) return;
    }
  }

  async #leave(timeoutMs: number): Promise<void> {
    const given = new AbortController();
    const timer = this.#cluster.environment.timers.after(timeoutMs, () => given.abort());
    await this.#group?.leave(given.signal).finally(() => timer.cancel());
  }

  /** Commits within the timeout. Records whose commit is too late are delivered again. */
  async #commitLast(group: GroupDriver, timeoutMs: number): Promise<void> {
    const given = new AbortController();
    const late = this.#cluster.environment.timers.sleep(timeoutMs, given.signal);
    await Promise.race([group.offsets.commitLast(), late]).catch(() => undefined);
    given.abort();
    await late.catch(() => undefined);
  }

  async #listOffsets<Query extends TopicPartition>(
    queries: readonly Query[],
    timestampFor: (query: Query) => number,
  ): Promise<(PartitionOffset & { readonly timestamp: number })[]> {
    this.#checkOpen();
    const items = partitionsOf("partitions", queries).map((query) => ({
      topic: query.topic,
      partition: query.partition,
      timestamp: timestampFor(query),
    }));
    const { readCommitted = false } = this.#options.core;
    const results = await callLeaders(
      this.#cluster,
      {
        items,
        attemptMs: QUICK_ATTEMPT_MS,
        send: async (connection, partitions, options) =>
          (await connection.call("ListOffsets", { partitions, readCommitted }, options)).partitions,
      },
      { timeoutMs: this.#cluster.options.requestTimeoutMs },
    );
    return results.map(({ offset, partition, timestamp, topic }) => ({
      topic,
      partition,
      offset,
      timestamp,
    }));
  }

  /** A group's assignment can change at any time, so only a manual one must have each partition. */
  #pausable(
    partitions: readonly TopicPartition[],
  ): (readonly [TopicPartition, PartitionState | undefined])[] {
    const isManual = this.#group === undefined || this.#isManuallyAssigned;
    return partitionsOf("partitions", partitions).map((each) => {
      this.#checkOpen();
      return [
        each,
        isManual ? this.#state(each) : this.#driver.core.state(each.topic, each.partition),
      ];
    });
  }

  #state({ partition, topic }: TopicPartition): PartitionState {
    this.#checkOpen();
    const state = this.#driver.core.state(topic, partition);
    if (state !== undefined) return state;
    throw invalid("partition", `${topic}-${partition}`, "an assigned partition");
  }

  #grouped(what: string): GroupDriver {
    if (this.#group !== undefined) return this.#group;
    throw noGroup(what);
  }

  #checkOpen(): void {
    if (this.#closed) throw closedError("consumer");
  }

  /** A new subscription during `close` would keep the consumer in its group. */
  #checkNotClosing(): void {
    if (this.#ending) throw closedError("consumer");
  }
}

function noGroup(what: string): OttlaError {
  return invalid("groupId", "missing", `a group id, because ${what} needs a consumer group`);
}
