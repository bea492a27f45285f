/** A share service on broker 1 of three replicas, with its stored state in memory. */

import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import { NO_SHARE_STATE } from "../../../../src/core/model/share-state.ts";
import { type Batch, readBatchHeader, recordsSection } from "../../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../../src/core/record/records.ts";
import type { AcknowledgementBatch } from "../../../../src/core/share-partition/acknowledgements.ts";
import type { SharePartitionSettings } from "../../../../src/core/share-partition/settings.ts";
import type { Clock } from "../../../../src/ports/clock.ts";
import type {
  ShareFetchRequest,
  ShareResult,
} from "../../../../src/server/queues/share/share-api.ts";
import { ShareConnection } from "../../../../src/server/queues/share/share-connection.ts";
import { ShareService } from "../../../../src/server/queues/share/share-service.ts";
import type { ShareStore } from "../../../../src/server/queues/share/share-store.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC, TOPIC_ID } from "../replication/cluster-image.ts";

const text = (bytes: Uint8Array | null) => bytes && new TextDecoder().decode(bytes);
const errorOf = (code: ErrorCode | undefined) => code && { code, message: code };

export class ShareFixture {
  readonly broker: BrokerFixture;
  readonly service: ShareService;
  settings: SharePartitionSettings = {
    lockDurationMs: 30_000,
    deliveryCountLimit: 5,
    maxRecordLocks: 100,
    retryBackoffMs: 0,
    maxRetryBackoffMs: 60_000,
    isPaused: false,
    isRenewalEnabled: true,
    autoOffsetReset: "earliest",
    isolationLevel: "read_uncommitted",
    deadLetterTopic: TOPIC,
    copiesDeadRecords: true,
  };
  state = NO_SHARE_STATE;
  stateEpoch = 1;
  writesCount = 0;
  writeError: ErrorCode | undefined;
  produceError: (batch: Uint8Array) => ErrorCode | undefined = () => undefined;
  readonly letters: Record<string, string | null>[] = [];
  /** Added to the service's clock, as if the process had been stopped. */
  stalledMs = 0;
  readonly clock: Clock;

  private constructor(broker: BrokerFixture) {
    this.broker = broker;
    const { ports, partitions } = broker;
    this.clock = {
      wallMs: () => ports.clock.wallMs(),
      monotonicMs: () => ports.clock.monotonicMs() + this.stalledMs,
    };
    this.service = new ShareService(
      { ...ports, clock: this.clock },
      {
        image: () => broker.image,
        partitions,
        store: this.#store(),
        settingsOf: () => this.settings,
        brokerEpoch: () => 1,
        maxSessions: 4,
        countBytesOut: () => undefined,
      },
    );
  }

  static async start(): Promise<ShareFixture> {
    return new ShareFixture(await BrokerFixture.start(image([partition()])));
  }

  settle<Result>(work: Promise<Result>): Promise<Result> {
    return this.broker.cluster.member(1).memory.world.settle(work);
  }

  run(durationMs: number): Promise<void> {
    return this.broker.cluster.run(durationMs);
  }

  async produce(records: number): Promise<void> {
    await this.broker.produce(this.broker.batch("job", { records }));
  }

  async append(batches: readonly Batch[]): Promise<void> {
    for (const batch of batches) this.broker.cluster.leader(1)?.append(batch);
    await this.run(50);
  }

  member(memberId: string, principal = "User:ann", isWorker = false) {
    const connection = new ShareConnection();
    let epoch = 0;
    const request = (acknowledgements: readonly AcknowledgementBatch[]) => ({
      connection,
      principal,
      isWorker,
      groupId: "g",
      memberId,
      sessionEpoch: epoch++,
      partitions: [{ topicId: TOPIC_ID, partition: 0, acknowledgements }],
    });
    const limits = { maxWaitMs: 100, maxBytes: 1e6, maxRecords: 100, isRecordLimitStrict: true };
    const result = (change: Partial<ShareFetchRequest>) =>
      this.service.shareFetch({ ...request([]), ...limits, forgotten: [], ...change }).done;
    const start = (change: Partial<ShareFetchRequest> = {}) => result(change).then(show);
    const send = (firstOffset: number, lastOffset: number, type: number, reason?: string) =>
      this.service
        .shareAcknowledge(request([{ firstOffset, lastOffset, types: [type], reason }]))
        .then(show);
    const acceptUnhurried = (offset: number) => {
      const sent = request([{ firstOffset: offset, lastOffset: offset, types: [1] }]);
      const partitions = sent.partitions.map((one) => ({ ...one, isUnhurried: true }));
      return this.service.shareAcknowledge({ ...sent, partitions }).then(show);
    };
    return {
      connection,
      acceptUnhurried,
      result,
      start,
      send,
      fetch: (...args: Parameters<typeof start>) => this.settle(start(...args)),
      acknowledge: (...args: Parameters<typeof send>) => this.settle(send(...args)),
    };
  }

  #store(): ShareStore {
    const delay = () => this.broker.ports.timers.sleep(5);
    return {
      read: async () => {
        await delay();
        return { error: undefined, state: this.state, stateEpoch: this.stateEpoch };
      },
      write: async ({ state, stateEpoch }) => {
        await delay();
        const error = errorOf(
          stateEpoch === this.stateEpoch ? this.writeError : "FENCED_STATE_EPOCH",
        );
        if (error === undefined) this.state = state;
        this.writesCount++;
        return { error };
      },
      prepareLetters: async (_group, _source, wanted) => wanted,
      produce: async (_, { batch: bytes }) => {
        await delay();
        const error = errorOf(this.produceError(bytes));
        if (error !== undefined) return { error };
        const header = readBatchHeader(bytes);
        for (const { value, headers } of decodeRecords(header, recordsSection({ bytes, header }))) {
          const named = headers.map((one) => [
            one.key.replace("__dlq.errors.", ""),
            text(one.value),
          ]);
          this.letters.push({ value: text(value), ...Object.fromEntries(named) });
        }
        return { error };
      },
    };
  }
}

/** The errors, and each acquired range as `first-last#deliveryCount`. */
function show({ error, partitions, readyCount }: ShareResult): string {
  const words = partitions.flatMap((one) => [
    one.acknowledgeError?.code,
    one.error?.code,
    ...one.acquired.map(
      (range) => `${range.firstOffset}-${range.lastOffset}#${range.deliveryCount}`,
    ),
  ]);
  return [error?.code, readyCount ? `${readyCount} ready` : undefined, ...words]
    .filter((word) => word !== undefined)
    .join(" ");
}
