/**
 * One term as the active controller. Decisions are made on a speculative image, which is the
 * committed image plus the records of every in-flight proposal, so many proposals can be in flight
 * at once. The image is discarded when the term ends, and the next controller relies only on the
 * log (C16).
 */
import { MetadataDelta } from "../../core/metadata/delta.ts";
import type { MetadataImage } from "../../core/metadata/image.ts";
import { checkRecordLevels, encodeInEntries } from "../../core/metadata/record-codec.ts";
import type { MetadataRecord } from "../../core/metadata/records.ts";
import { type ErrorCode, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import type { LogIndex, Term } from "../../core/model/ids.ts";
import { LIMITS } from "../../core/model/limits.ts";
import type { MetadataLog } from "../quorum/metadata-log.ts";

/**
 * Below Raft's own limits, so that Raft never refuses an entry that is in the speculative image.
 */
const PENDING_BYTES = LIMITS.raftUncommittedBytes / 2;
const PENDING_COUNT = LIMITS.controllerPendingCount / 2;

export class ActiveTerm {
  readonly term: Term;
  readonly sinceMs: number;
  /** The last entry of the log when the term began. */
  readonly startIndex: LogIndex;
  readonly #log: MetadataLog;
  readonly #committedImage: () => MetadataImage;
  #image: MetadataImage;
  #pendingCount = 0;
  #pendingBytes = 0;
  /**
   * The number of refused proposals. While it is above 0, the image has records that the log lacks.
   */
  #refusedCount = 0;
  #over: boolean;
  /** Settles when the most recent proposal does. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(options: {
    readonly term: Term;
    readonly sinceMs: number;
    readonly log: MetadataLog;
    readonly committedImage: () => MetadataImage;
  }) {
    this.term = options.term;
    this.sinceMs = options.sinceMs;
    this.#log = options.log;
    this.#committedImage = options.committedImage;
    this.#over = false;
    this.#image = options.committedImage();
    this.startIndex = this.#image.index;
  }

  /** The speculative image, on which decisions are made. */
  get image(): MetadataImage {
    return this.#image;
  }

  /**
   * False after the term has ended, and after a refused proposal until the image has been reset.
   */
  get accepting(): boolean {
    return !this.#over && this.#refusedCount === 0;
  }

  end(): void {
    this.#over = true;
  }

  /**
   * Proposes the records, in several entries if there are many. Resolves with the last entry's
   * index once all are committed and applied.
   *
   * Throws NOT_CONTROLLER, UNSUPPORTED_VERSION or LIMIT_EXCEEDED without changing anything. Rejects
   * with NOT_CONTROLLER if the log refuses the records, or with REQUEST_TIMED_OUT if only the next
   * controller can know the outcome.
   */
  propose(records: readonly MetadataRecord[]): Promise<LogIndex> {
    this.#checkAccepting();
    checkRecordLevels(records, this.#image.metadataVersion);
    const entries = encodeInEntries(records, LIMITS.metadataEntryBytes);
    let bytes = 0;
    for (const { length } of entries) {
      checkLimit("bytes in a metadata log entry", length, LIMITS.raftEntryBytes);
      bytes += length;
    }
    checkLimit("bytes of in-flight metadata changes", this.#pendingBytes + bytes, PENDING_BYTES);
    checkLimit("in-flight metadata changes", this.#pendingCount + entries.length, PENDING_COUNT);

    const delta = new MetadataDelta(this.#image);
    delta.replayAll(records);
    this.#image = delta.apply(this.#image.index, this.term);
    const settled = entries.map((entry, place) => this.#proposeEntry(entry, place > 0));
    const all = Promise.all(settled).then((indexes) => indexes.at(-1) as LogIndex);
    this.#last = all;
    // The failure is reported to the callers that await the proposal or `committed`.
    all.catch(() => undefined);
    return all;
  }

  /**
   * Resolves once everything in the current image is committed. A reply that depends on an
   * in-flight change must wait for this. Rejects with NOT_CONTROLLER if this node cannot know the
   * outcome.
   */
  async committed(): Promise<void> {
    this.#checkAccepting();
    try {
      await this.#last;
    } catch (thrown) {
      throw notCommitted("NOT_CONTROLLER", thrown);
    }
  }

  /**
   * With `isPartDone`, earlier entries may be in the log, so a refusal may leave a partial change.
   */
  async #proposeEntry(entry: Uint8Array, isPartDone: boolean): Promise<LogIndex> {
    this.#pendingCount++;
    this.#pendingBytes += entry.length;
    try {
      return await this.#log.propose(this.term, entry);
    } catch (thrown) {
      this.#refusedCount++;
      const isUnknown = isPartDone || toOttlaError(thrown).code === "REQUEST_TIMED_OUT";
      throw notCommitted(isUnknown ? "REQUEST_TIMED_OUT" : "NOT_CONTROLLER", thrown);
    } finally {
      this.#pendingCount--;
      this.#pendingBytes -= entry.length;
      // A failed leadership transfer leaves this node active. The proposals that were refused
      // during it are not in the log, so the image is reset to the committed one.
      if (this.#refusedCount > 0 && this.#pendingCount === 0) {
        this.#refusedCount = 0;
        this.#image = this.#committedImage();
        this.#last = Promise.resolve();
      }
    }
  }

  #checkAccepting(): void {
    if (!this.accepting) {
      throw new OttlaError(
        "NOT_CONTROLLER",
        `this node is not the active controller in term ${this.term}`,
      );
    }
  }
}

function notCommitted(code: ErrorCode, cause: unknown): OttlaError {
  const { message } = toOttlaError(cause);
  return new OttlaError(code, `this controller did not commit the change: ${message}`, { cause });
}

function checkLimit(what: string, value: number, limit: number): void {
  if (value > limit) {
    throw new OttlaError("LIMIT_EXCEEDED", `${what}: ${value}; at most ${limit} are allowed`);
  }
}
