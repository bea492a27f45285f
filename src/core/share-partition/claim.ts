/** What one fetch may still acquire, across all of its partitions. */
import { SUSPICION } from "../model/share-state.ts";
import { fetchLimit, type History, HOLDING } from "./suspects.ts";

export interface ClaimOptions {
  /** The member that gets the locks. */
  readonly owner: string;
  readonly maxRecords: number;
  readonly maxBytes: number;
  /** False lets the last batch be acquired whole, past `maxRecords`. */
  readonly isRecordLimitStrict: boolean;
  /** An acquired range of this size ends with its batch. Default: no limit. */
  readonly batchSize?: number | undefined;
  readonly deliveryCountLimit: number;
  /** See `ShareAcknowledgeRequest.isWorker`. */
  readonly isWorker: boolean;
  readonly isKafkaClient?: boolean | undefined;
  /** The highest `HOLDING` among the member's records, in any partition. */
  readonly holding: () => number;
}

/** A claim holds only records with the same `fetchLimit`. */
export class Claim {
  readonly options: ClaimOptions;
  #recordsCount = 0;
  #bytesCount = 0;
  #fetchLimit = Infinity;
  #holding: number | undefined;
  #isOutOfBytes = false;

  constructor(options: ClaimOptions) {
    this.options = options;
  }

  get isEmpty(): boolean {
    return this.#recordsCount === 0;
  }

  get isFull(): boolean {
    const limit = Math.min(this.options.maxRecords, this.#fetchLimit);
    return this.#isOutOfBytes || this.#recordsCount >= limit;
  }

  /** How many more records with this history it may take. */
  allowance(history: History): number {
    const { isRecordLimitStrict, maxRecords } = this.options;
    const limit = this.#limitOf(history);
    if (!this.isEmpty && limit !== this.#fetchLimit) return 0;
    if (history.suspicion >= SUSPICION.ran) {
      // Another suspect could kill the member, and the isolated record would take the blame.
      this.#holding ??= this.options.holding();
      if (this.#holding >= (limit === 1 ? HOLDING.suspect : HOLDING.isolated)) return 0;
    }
    if (limit === Infinity && !isRecordLimitStrict) return Infinity;
    return Math.min(maxRecords, limit) - this.#recordsCount;
  }

  addRecords(count: number, history: History): void {
    this.#fetchLimit = this.#limitOf(history);
    this.#recordsCount += count;
  }

  /** Whether a batch fits. The first always does (KIP-74). One that does not fills the claim. */
  admits(sizeBytes: number): boolean {
    this.#isOutOfBytes ||= !this.isEmpty && this.#bytesCount + sizeBytes > this.options.maxBytes;
    return !this.#isOutOfBytes;
  }

  addBytes(sizeBytes: number): void {
    this.#bytesCount += sizeBytes;
  }

  #limitOf(history: History): number {
    return fetchLimit(history, this.options.deliveryCountLimit, this.options.isWorker);
  }
}
