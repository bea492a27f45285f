/** What one fetch may still acquire, across all of its partitions. */
import { companyLimit, type History } from "./suspects.ts";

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
  /** False while the member holds an isolated record, in any partition. */
  readonly takesIsolated: () => boolean;
}

/** A claim holds only records with the same `companyLimit`. */
export class Claim {
  readonly options: ClaimOptions;
  #recordsCount = 0;
  #bytesCount = 0;
  #companyLimit = Infinity;
  #takesIsolated: boolean | undefined;
  #isOutOfBytes = false;

  constructor(options: ClaimOptions) {
    this.options = options;
  }

  get isEmpty(): boolean {
    return this.#recordsCount === 0;
  }

  get isFull(): boolean {
    const limit = Math.min(this.options.maxRecords, this.#companyLimit);
    return this.#isOutOfBytes || this.#recordsCount >= limit;
  }

  /** How many more records with this history it may take. */
  allowance(history: History): number {
    const { isRecordLimitStrict, maxRecords } = this.options;
    const limit = this.#limitOf(history);
    if (!this.isEmpty && limit !== this.#companyLimit) return 0;
    if (limit === Infinity && !isRecordLimitStrict) return Infinity;
    if (limit === 1) {
      this.#takesIsolated ??= this.options.takesIsolated();
      if (!this.#takesIsolated) return 0;
    }
    return Math.min(maxRecords, limit) - this.#recordsCount;
  }

  addRecords(count: number, history: History): void {
    this.#companyLimit = this.#limitOf(history);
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
    return companyLimit(history, this.options.deliveryCountLimit, this.options.isWorker);
  }
}
