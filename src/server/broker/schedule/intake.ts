/** Takes the batches that clients write to one partition of `__scheduled`, for one leadership. */
import { text } from "../../../core/base/bytes.ts";
import { NONE, type Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import { decodeRecords } from "../../../core/record/records.ts";
import type { Ports } from "../../../ports/ports.ts";
import { openBatch } from "../../storage/open-batch.ts";
import type { Admitted, ProduceOne, ProduceResult } from "../produce/produce-api.ts";
import { Admission, type AdmissionOptions } from "./admission.ts";
import { BatchDecision, lookupsOf } from "./core/batch-decision.ts";
import { RecentWrites } from "./core/recent-writes.ts";
import { isDuplicateKey } from "./core/reservations.ts";
import { StoredState, type StoredStateOptions } from "./stored-state.ts";

export interface IntakeOptions
  extends StoredStateOptions,
    Pick<AdmissionOptions, "barrier" | "image" | "topicConfig"> {
  readonly produce: (one: ProduceOne) => Promise<ProduceResult>;
}

/** One batch, from its arrival to its result. */
interface Write {
  readonly one: ProduceOne;
  readonly arrivedMs: number;
  /** The ids that lanes must skip until the result. */
  keys: readonly string[];
  duplicates: readonly number[];
  isAppended: boolean;
}

/** How long an acks=0 batch, which has no timeout, waits for the index. */
const UNACKNOWLEDGED_WAIT_MS = 30_000;

export class Intake {
  readonly writes: RecentWrites;
  readonly #ports: Ports;
  readonly #options: IntakeOptions;
  readonly #stored: StoredState;

  constructor(ports: Ports, options: IntakeOptions) {
    this.#ports = ports;
    this.#options = options;
    this.writes = new RecentWrites(options.leader.log.logEndOffset);
    this.#stored = new StoredState(ports, options);
  }

  /** Never rejects. */
  async produce(one: ProduceOne): Promise<ProduceResult> {
    const { leader, produce } = this.#options;
    const arrivedMs = this.#ports.clock.monotonicMs();
    const write: Write = { one, arrivedMs, keys: [], duplicates: [], isAppended: false };
    const result = await produce({ admit: (batch) => this.#admit(write, batch), ...one });
    this.writes.end(write.keys, leader.log.logEndOffset);
    if (result.error !== undefined) return result;
    if (write.isAppended || result.baseOffset === NONE)
      return { duplicates: write.duplicates, ...result };
    try {
      return { duplicates: await this.#duplicatesAt(result.baseOffset), ...result };
    } catch {
      const message = `${one.topic}-${one.partition}: appended earlier, but the batch cannot be read now`;
      return { ...result, baseOffset: NONE, error: { code: "REQUEST_TIMED_OUT", message } };
    }
  }

  /** No other client's batch is appended between this call and the append of its result. */
  async #admit(write: Write, batch: Batch): Promise<Admitted> {
    const { barrier, image, leader, topicConfig } = this.#options;
    const { acks, caller, timeoutMs, writeRefusal } = write.one;
    const deadlineMs = write.arrivedMs + (acks === 0 ? UNACKNOWLEDGED_WAIT_MS : timeoutMs);
    const stored = this.#stored;
    await stored.waitForIndex(write.arrivedMs);
    const now = this.#options.now();
    const admission = new Admission(this.#ports, {
      replica: leader.name,
      firstSerial: leader.log.logEndOffset,
      barrier,
      caller,
      image,
      now,
      topicConfig,
      writeRefusal,
    });
    const candidates = await admission.read(batch);
    const lookups = lookupsOf(candidates);
    await stored.waitForClaims([...lookups.timings.keys()], deadlineMs);
    write.keys = candidates.filter(({ isNamed }) => isNamed).map(({ key }) => key);
    for (const key of write.keys) this.writes.begin(key);
    const decision = new BatchDecision({
      now,
      timings: await stored.timings(lookups.timings, deadlineMs),
      holders: await stored.holders(lookups.holders, deadlineMs),
      nextRun: (timing, afterMs) => admission.nextRun(timing, afterMs),
    });
    const rewritten = await admission.rewrite(batch, decision.changes(candidates));
    write.duplicates = decision.duplicates;
    return {
      batch: rewritten,
      // A duplicate follows its original in the log, so its commit is the original's too.
      mustCommit: lookups.holders.size > 0,
      onAppended: () => {
        write.isAppended = true;
        stored.onAppended(decision.holders);
        if (lookups.holders.size === 0) return;
        this.#ports.meter.count(
          "ottla_deduplication_duplicates_total",
          {},
          decision.duplicates.length,
        );
      },
    };
  }

  /** A retried batch gets the answer of its first attempt, whichever ids have expired since. */
  async #duplicatesAt(baseOffset: Offset): Promise<number[]> {
    const { highWatermark, log } = this.#options.leader;
    const [batch] = await log.read(baseOffset, { maxBytes: 1, upTo: highWatermark });
    if (batch === undefined || batch.header.baseOffset > baseOffset) return [];
    return decodeRecords(batch.header, await openBatch(batch, this.#ports.codecs))
      .filter(({ key }) => key !== null && isDuplicateKey(text(key)))
      .map(({ offset }) => offset - baseOffset);
  }
}
