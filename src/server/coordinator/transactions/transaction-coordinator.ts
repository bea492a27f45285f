/** A broker's transaction coordinator: validates each request and passes it to its id's shard. */

import type { GroupsConfig } from "../../../core/config/groups-config.ts";
import type { TransactionsConfig } from "../../../core/config/transactions-config.ts";
import type { Now, Token } from "../../../core/coordinator/state-machine.ts";
import { partitionOfGroup } from "../../../core/group/offsets-topic/partition-of.ts";
import type { NewTopic } from "../../../core/metadata/commands.ts";
import { type MetadataImage, type TopicImage, topicByName } from "../../../core/metadata/image.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import {
  type BrokerId,
  NONE,
  type ProducerId,
  type TopicPartition,
} from "../../../core/model/ids.ts";
import { OFFSETS_TOPIC, TRANSACTION_STATE_TOPIC } from "../../../core/model/internal-topics.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { Verification, VerifyPartition } from "../../../core/replica/transaction-messages.ts";
import type { CommitsReport } from "../../../core/tier/backup-messages.ts";
import type {
  AbortResult,
  AddOffsets,
  AddPartitions,
  AddPartitionsResult,
  DescribedTransaction,
  EndTransaction,
  InitTransactions,
  ListedTransaction,
  ListedTransactions,
  ListTransactions,
  ProducerResult,
  TransactionalProducer,
  TransactionError,
  TransactionResult,
} from "../../../core/transaction/calls.ts";
import { listFilter, unknownStates } from "../../../core/transaction/list-filter.ts";
import {
  refused,
  refusedAbort,
  refusedDescription,
  refusedProducer,
} from "../../../core/transaction/refusals.ts";
import type { TransactionShard } from "../../../core/transaction/shard.ts";
import type { TransactionPartition } from "../../../core/transaction/transaction.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { LeaderReplica } from "../../replication/leader-replica.ts";
import { checkGroupId } from "../groups/group-checks.ts";
import { newInternalTopic, newTransactionStateTopic } from "../new-internal-topic.ts";
import { CoordinatorRuntime } from "../runtime.ts";
import { CommitHold } from "./commit-hold.ts";
import type { MarkerTransport, PartitionVerifier } from "./partition-links.ts";
import { type ProducerIdSource, SpareProducerId } from "./spare-producer-id.ts";
import type { FoundTransactionCoordinator, TransactionApi } from "./transaction-api.ts";
import {
  checkInit,
  checkLoaded,
  checkTransactionalId,
  resolvePartition,
} from "./transaction-checks.ts";
import { TransactionCoordinatorShard } from "./transaction-coordinator-shard.ts";
import { registerTransactionMetrics } from "./transaction-metrics.ts";

export interface TransactionCoordinatorOptions {
  readonly self: BrokerId;
  readonly image: () => MetadataImage;
  readonly config: TransactionsConfig;
  /** For creating `__consumer_offsets`, which a transaction may need before any consumer does. */
  readonly groups: GroupsConfig;
  /** `ensure` returns the topic, and creates it first if it is missing. */
  readonly topics: { ensure(topic: NewTopic): Promise<TopicImage> };
  readonly producerIds: ProducerIdSource;
  readonly markers: MarkerTransport;
}

const NOT_ATTEMPTED: TransactionError = {
  code: "OPERATION_NOT_ATTEMPTED",
  message: "no partition was added, because another partition of the request was refused",
};

export class TransactionCoordinator implements TransactionApi, PartitionVerifier {
  readonly commitHold: CommitHold;
  readonly #ports: Ports;
  readonly #options: TransactionCoordinatorOptions;
  readonly #runtime: CoordinatorRuntime<TransactionCoordinatorShard>;
  readonly #spare: SpareProducerId;

  constructor(ports: Ports, options: TransactionCoordinatorOptions) {
    const { config, image, self } = options;
    this.#ports = ports;
    this.#options = options;
    this.commitHold = new CommitHold(ports.timers);
    this.#spare = new SpareProducerId(options.producerIds);
    this.#runtime = new CoordinatorRuntime(ports, {
      self,
      image,
      topic: TRANSACTION_STATE_TOPIC,
      keyName: "transactional id",
      // Transactional ids are hashed like group ids.
      partitionOf: partitionOfGroup,
      createShard: (context) =>
        new TransactionCoordinatorShard(ports, context, {
          ...config,
          image,
          transport: options.markers,
          takeProducerId: () => this.#spare.take(),
          isFull: (idsCount) => this.#isFull(idsCount),
          openLimitError: () => this.#openLimitError(),
        }),
    });
    registerTransactionMetrics(ports, () => this.shards());
  }

  /** Called when a replica of any topic becomes leader. */
  onLeaderStarted(leader: LeaderReplica): void {
    this.#runtime.onLeaderStarted(leader);
  }

  onMetadata(): void {
    for (const shard of this.#runtime.shards()) shard.onMetadata();
  }

  /** The state of each loaded partition. */
  *shards(): IterableIterator<TransactionShard> {
    for (const shard of this.#runtime.shards()) if (shard.active) yield shard.machine;
  }

  /** For a backup's cut. Only markers for awaited partitions count as missing. */
  commitReports(isAwaited: (partition: TopicPartition) => boolean): CommitsReport[] {
    const loaded = [...this.#runtime.shards()].filter(({ active }) => active);
    return loaded.map((shard) => shard.commitsReport(isAwaited));
  }

  /** Waiting calls get NOT_COORDINATOR. */
  close(): void {
    this.#runtime.close();
    this.commitHold.release();
  }

  async findTransactionCoordinator(transactionalId: string): Promise<FoundTransactionCoordinator> {
    let error = this.#check(transactionalId);
    if (error === undefined) {
      const topic = await this.#ensure(newTransactionStateTopic(this.#options.config));
      if ("code" in topic) error = topic;
    }
    return error === undefined
      ? this.coordinatorOf(transactionalId)
      : { error, coordinator: undefined };
  }

  coordinatorOf(transactionalId: string): FoundTransactionCoordinator {
    const topic = topicByName(this.#options.image(), TRANSACTION_STATE_TOPIC);
    const refusal = this.#check(transactionalId);
    // A producer that has outlived its cluster writes without looking for a coordinator first.
    if (refusal === undefined && topic === undefined)
      void this.#ensure(newTransactionStateTopic(this.#options.config));
    const found =
      refusal ??
      (topic === undefined
        ? unavailable(`${TRANSACTION_STATE_TOPIC} does not exist yet`)
        : this.#runtime.coordinatorOf(topic, transactionalId));
    if ("code" in found) return { error: found, coordinator: undefined };
    return { error: undefined, coordinator: found };
  }

  async initTransactions(request: InitTransactions): Promise<ProducerResult> {
    const { config, producerIds } = this.#options;
    const { transactionalId } = request;
    const shard =
      this.#check(transactionalId) ??
      checkInit(request, config.maxTimeoutMs) ??
      this.#writableShard(transactionalId);
    if ("code" in shard) return refusedProducer(shard);
    let freshId: ProducerId | undefined;
    if (!shard.machine.has(transactionalId)) {
      try {
        freshId = (await producerIds.init()).producerId;
      } catch (thrown) {
        const { code, message } = toOttlaError(thrown);
        return refusedProducer(unavailable(`no producer id is available (${code}): ${message}`));
      }
    }
    return await this.#write(transactionalId, refusedProducer, (machine, token, now) =>
      machine.init(token, request, freshId, now),
    );
  }

  async addPartitions(request: AddPartitions): Promise<AddPartitionsResult> {
    const image = this.#options.image();
    const resolved = request.partitions.map((one) => resolvePartition(image, one));
    const known = resolved.filter((one): one is TransactionPartition => !("code" in one));
    let errors: readonly (TransactionError | undefined)[];
    if (known.length < resolved.length) {
      errors = resolved.map((one) => ("code" in one ? one : NOT_ATTEMPTED));
    } else if (request.verifyOnly === true) {
      const results = await Promise.all(known.map((one) => this.#verify(request, one)));
      errors = results.map(({ error }) => error);
    } else {
      const { error } = await this.#add(request, known);
      errors = known.map(() => error);
    }
    const partitions = request.partitions.map(({ topic, partition }, index) => ({
      topic,
      partition,
      error: errors[index],
    }));
    return { partitions };
  }

  async addOffsets(request: AddOffsets): Promise<TransactionResult> {
    const { groups, image } = this.#options;
    const { groupId, transactionalId } = request;
    const topic =
      this.#check(transactionalId) ??
      checkGroupId(groupId) ??
      topicByName(image(), OFFSETS_TOPIC) ??
      (await this.#ensure(newInternalTopic(OFFSETS_TOPIC, groups)));
    if ("code" in topic) return refused(topic);
    const partition = partitionOfGroup(groupId, topic.partitions.length);
    return await this.#add(request, [{ topic: topic.name, topicId: topic.id, partition }]);
  }

  async verifyPartition(request: VerifyPartition): Promise<Verification> {
    const shard = this.#writableShard(request.transactionalId);
    if ("code" in shard) return { error: shard, coordinatorEpoch: NONE };
    const { error } = await (request.add ? this.#addById(request) : this.#verify(request, request));
    return { error, coordinatorEpoch: error === undefined ? shard.coordinatorEpoch : NONE };
  }

  endTransaction(request: EndTransaction): Promise<ProducerResult> {
    const end = (): Promise<ProducerResult> =>
      this.#write(request.transactionalId, refusedProducer, (machine, token, now) =>
        machine.end(token, request, now),
      );
    return request.commit ? this.commitHold.pass(end) : end();
  }

  renewTransactionalId(request: TransactionalProducer): Promise<TransactionResult> {
    return this.#write(request.transactionalId, refused, (machine, token, now) =>
      machine.renew(token, request, now),
    );
  }

  abortTransaction(transactionalId: string, startTimeMs?: number): Promise<AbortResult> {
    return this.#write(transactionalId, refusedAbort, (machine, token, now) =>
      machine.abort(token, transactionalId, now, startTimeMs),
    );
  }

  describeTransactions(
    transactionalIds: readonly string[],
  ): Promise<readonly DescribedTransaction[]> {
    return Promise.all(
      transactionalIds.map((transactionalId) => {
        const refuse = (error: TransactionError): DescribedTransaction =>
          refusedDescription(error, transactionalId);
        const shard = this.#shardFor(transactionalId);
        if ("code" in shard) return refuse(shard);
        if (shard.refusal !== undefined) return refuse(shard.refusal);
        return shard.submit(
          (machine, token, now) => machine.describe(token, transactionalId, now),
          refuse,
        );
      }),
    );
  }

  listTransactions(request: ListTransactions): ListedTransactions {
    const transactions: ListedTransaction[] = [];
    const listed = { unknownStates: unknownStates(request), transactions };
    const error = checkLoaded(this.#options.image());
    if (error !== undefined) return { error, ...listed };
    const matches = listFilter(request, this.#ports.clock.wallMs());
    for (const shard of this.shards()) {
      for (const one of shard.list()) if (matches(one)) transactions.push(one);
    }
    return { error: this.#runtime.loadInProgress(), ...listed, ...this.#runtime.gaps() };
  }

  #add(
    request: TransactionalProducer,
    partitions: readonly TransactionPartition[],
  ): Promise<TransactionResult> {
    return this.#write(request.transactionalId, refused, (machine, token, now) =>
      machine.add(token, request, partitions, now),
    );
  }

  #addById(request: VerifyPartition): Promise<TransactionResult> | TransactionResult {
    const { partition, topicId } = request;
    const topic = this.#options.image().topics.get(topicId);
    if (topic?.partitions[partition] === undefined) {
      // The leader's metadata may be newer. The marker for an unknown partition would be skipped.
      const message = `the coordinator does not know partition ${partition} of topic ${topicId} yet`;
      return refused(unavailable(message));
    }
    return this.#add(request, [{ topic: topic.name, topicId, partition }]);
  }

  #verify(
    request: TransactionalProducer,
    partition: Omit<TransactionPartition, "topic">,
  ): Promise<TransactionResult> {
    return this.#write(request.transactionalId, refused, (machine, token, now) =>
      machine.verify(token, request, partition, now),
    );
  }

  #write<Result>(
    transactionalId: string,
    refuse: (error: TransactionError) => Result,
    run: (machine: TransactionShard, token: Token, now: Now) => void,
  ): Promise<Result> {
    const shard = this.#writableShard(transactionalId);
    if ("code" in shard) return Promise.resolve(refuse(shard));
    this.#spare.refill();
    return shard.submit(run, refuse);
  }

  #check(transactionalId: string): TransactionError | undefined {
    return checkLoaded(this.#options.image()) ?? checkTransactionalId(transactionalId);
  }

  #shardFor(transactionalId: string): TransactionCoordinatorShard | TransactionError {
    return this.#check(transactionalId) ?? this.#runtime.shardFor(transactionalId);
  }

  #writableShard(transactionalId: string): TransactionCoordinatorShard | TransactionError {
    const shard = this.#shardFor(transactionalId);
    return "code" in shard ? shard : (shard.writeRefusal ?? shard);
  }

  async #ensure(topic: NewTopic): Promise<TopicImage | TransactionError> {
    try {
      return await this.#options.topics.ensure(topic);
    } catch (thrown) {
      const { code, message } = toOttlaError(thrown);
      return unavailable(`${topic.name} could not be created (${code}): ${message}`);
    }
  }

  /** A shard below its share of the limit keeps its ids, which may be much younger than those of the others. */
  #isFull(idsCount: number): boolean {
    const counts = [...this.#runtime.shards()].map(({ machine }) => machine.idsCount);
    const total = counts.reduce((sum, count) => sum + count, 0);
    const limit = LIMITS.transactionalIdsCount;
    return total >= limit && idsCount >= limit / counts.length;
  }

  #openLimitError(): TransactionError | undefined {
    let count = 0;
    for (const { machine } of this.#runtime.shards()) count += machine.open.size;
    const limit = LIMITS.openTransactionsCount;
    if (count < limit) return undefined;
    const message = `broker ${this.#options.self} coordinates ${count} open transactions; the limit is ${limit}`;
    return { code: "POLICY_VIOLATION", message };
  }
}

function unavailable(message: string): TransactionError {
  return { code: "COORDINATOR_NOT_AVAILABLE", message };
}
