/** Takes the batches that clients write to one partition of `__scheduled`, for one leadership. */
import { text } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { NONE, type Offset } from "../../core/model/ids.ts";
import { type Batch, isTransactional } from "../../core/record/batch.ts";
import { decodeRecords } from "../../core/record/records.ts";
import { AwaitedDeliveries } from "../../core/schedule/awaited-deliveries.ts";
import { BatchDecision, lookupsOf } from "../../core/schedule/batch-decision.ts";
import { isReceiptKey } from "../../core/schedule/receipts.ts";
import { RecentWrites } from "../../core/schedule/recent-writes.ts";
import { type Timing, unpack } from "../../core/schedule/records.ts";
import { isConflictKey, isDuplicateKey } from "../../core/schedule/reservations.ts";
import { openBatch } from "../../ports/codecs.ts";
import type { Ports } from "../../ports/ports.ts";
import type { PartitionProduce, ProduceResult } from "../operations/produce/produce-api.ts";
import { type Admitted, clientOf, type IntakeWriter } from "../operations/produce/writer.ts";
import { Admission, type AdmissionOptions } from "./admission.ts";
import type { Scheduler } from "./scheduler.ts";
import { StoredState, type StoredStateOptions } from "./stored-state.ts";

export interface IntakeOptions
  extends StoredStateOptions,
    Pick<AdmissionOptions, "barrier" | "demands" | "topicConfig"> {
  readonly produce: (request: PartitionProduce) => Promise<ProduceResult>;
  readonly scheduler: () => Scheduler | undefined;
}

/** One batch, from its arrival to its result. */
interface Write {
  readonly request: PartitionProduce;
  readonly arrivedMs: number;
  /** The ids that lanes must skip until the result. */
  keys: readonly string[];
  duplicates: readonly number[];
  conflicts: readonly number[];
  awaited: AwaitedDeliveries;
  state: "waiting" | "appended" | "timed out";
}

/** How long an acks=0 batch, which has no timeout, waits for the index. */
const UNACKNOWLEDGED_WAIT_MS = 30_000;
/** Leaves time for a step that watches the timeout itself, and has the more specific error. */
const LATE_MS = 500;
const LOOK_MS = 20;
/** The most that a timer can wait. */
const LONGEST_MS = 2 ** 31 - 1;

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

  /** Never rejects. A batch times out also while the index, or a batch ahead of it, is stuck. */
  produce(request: PartitionProduce): Promise<ProduceResult> {
    const { clock, timers } = this.#ports;
    const write: Write = {
      request,
      arrivedMs: clock.monotonicMs(),
      keys: [],
      duplicates: [],
      conflicts: [],
      awaited: new AwaitedDeliveries(),
      state: "waiting",
    };
    if (request.acks === 0) return this.#resultOf(write);
    return new Promise((resolve) => {
      const timer = timers.after(
        Math.min(Math.max(0, request.timeoutMs) + LATE_MS, LONGEST_MS),
        () => {
          if (write.state === "waiting") write.state = "timed out";
          resolve(timedOut(request, `not completed within ${request.timeoutMs} ms`));
        },
      );
      void this.#resultOf(write).then((result) => {
        timer.cancel();
        resolve(result);
      });
    });
  }

  async #resultOf(write: Write): Promise<ProduceResult> {
    const { leader, produce } = this.#options;
    const { request } = write;
    const writer: IntakeWriter = {
      kind: "schedule-intake",
      origin: request.writer,
      admit: (batch) => this.#admit(write, batch),
    };
    const result = await produce({ ...request, writer });
    this.writes.end(write.keys, leader.log.logEndOffset);
    if (result.error !== undefined) return result;
    try {
      if (write.state !== "appended" && result.baseOffset !== NONE)
        await this.#recall(write, result.baseOffset);
    } catch {
      return timedOut(request, "appended earlier, but the batch cannot be read now");
    }
    if (request.acks !== 0 && !write.awaited.isEmpty) {
      const reason = await this.#undelivered(
        write,
        result.baseOffset === NONE ? leader.highWatermark : result.baseOffset + 1,
      );
      if (reason !== undefined)
        return timedOut(request, `stored, but not yet in its topic: ${reason}`);
    }
    return { duplicates: write.duplicates, conflicts: write.conflicts, ...result };
  }

  /** If a record without a delay were acknowledged earlier, the client's next record could overtake it. */
  async #undelivered(
    { arrivedMs, awaited, request }: Write,
    endOffset: Offset,
  ): Promise<string | undefined> {
    const { clock, timers } = this.#ports;
    // The reason must reach the client before its own timeout blames this broker.
    const untilMs = arrivedMs + request.timeoutMs - Math.min(LATE_MS, request.timeoutMs / 10);
    const leftMs = (): number => Math.min(Math.max(0, untilMs - clock.monotonicMs()), LONGEST_MS);
    while (!this.#options.leader.closed) {
      const scheduler = this.#options.scheduler();
      const reason = scheduler
        ? await scheduler.undelivered(awaited, endOffset, leftMs())
        : "the index is not open";
      if (reason === undefined || leftMs() <= LOOK_MS) return reason;
      await timers.sleep(LOOK_MS);
    }
    return "the leader has changed";
  }

  /** No other client's batch is appended between this call and the append of its result. */
  async #admit(write: Write, batch: Batch): Promise<Admitted> {
    const { barrier, demands, image, leader, topicConfig } = this.#options;
    const { acks, timeoutMs, writer, writeRefusal } = write.request;
    const deadlineMs = write.arrivedMs + (acks === 0 ? UNACKNOWLEDGED_WAIT_MS : timeoutMs);
    const stored = this.#stored;
    checkAwaited(write);
    if (this.#ports.clock.isUnconfirmed) throw unconfirmedClock();
    await stored.waitForIndex(write.arrivedMs);
    const now = this.#options.now();
    const admission = new Admission(this.#ports, {
      replica: leader.name,
      firstSerial: leader.log.logEndOffset,
      barrier,
      caller: clientOf(writer)?.caller,
      demands,
      image,
      now,
      topicConfig,
      writeRefusal,
    });
    const candidates = await admission.read(batch);
    const lookups = lookupsOf(candidates, this.#options.now().latestMs);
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
    checkAwaited(write);
    write.duplicates = decision.duplicates;
    write.conflicts = decision.conflicts;
    // A transaction's records are delivered only after its commit.
    if (!isTransactional(batch.header)) write.awaited = decision.awaited;
    return {
      batch: rewritten,
      // A duplicate follows its original in the log, so its commit is the original's too.
      mustCommit: lookups.holders.size > 0,
      onAppended: () => {
        write.state = "appended";
        stored.onAppended(decision.holders);
        if (!write.awaited.isEmpty) {
          const baseOffset = leader.log.logEndOffset - candidates.length;
          this.#options
            .scheduler()
            ?.onAppended(decision.undelayed(candidates, baseOffset), baseOffset);
        }
        if (lookups.holders.size + decision.duplicates.length === 0) return;
        this.#ports.meter.count(
          "ottla_deduplication_duplicates_total",
          {},
          decision.duplicates.length,
        );
      },
    };
  }

  /** A retried batch gets the answer of its first attempt, whichever ids have expired since. */
  async #recall(write: Write, baseOffset: Offset): Promise<void> {
    const { highWatermark, log } = this.#options.leader;
    const [batch] = await log.read(baseOffset, { maxBytes: 1, upTo: highWatermark });
    const isGone = batch === undefined || batch.header.baseOffset > baseOffset;
    const records = isGone
      ? []
      : decodeRecords(batch.header, await openBatch(batch, this.#ports.codecs));
    for (const { value } of records) {
      const timing = value && unpack<Timing>(value).head;
      if (timing) write.awaited.add(timing.lane, timing.reservation?.due);
    }
    const indexesOf = (matches: (key: string) => boolean): number[] =>
      records.flatMap(({ key, offset }) => (key && matches(text(key)) ? offset - baseOffset : []));
    write.duplicates = indexesOf((key) => isDuplicateKey(key) || isReceiptKey(key));
    write.conflicts = indexesOf(isConflictKey);
  }
}

/** A client without idempotence would otherwise get both this batch and its retry. */
function checkAwaited({ state }: Write): void {
  if (state === "timed out") throw new OttlaError("REQUEST_TIMED_OUT", "the batch has timed out");
}

function timedOut({ partition, topic }: PartitionProduce, why: string): ProduceResult {
  const error = { code: "REQUEST_TIMED_OUT", message: `${topic}-${partition}: ${why}` } as const;
  return {
    error,
    baseOffset: NONE,
    logAppendTimeMs: NONE,
    logStartOffset: NONE,
    leader: undefined,
  };
}

export function unconfirmedClock(): OttlaError {
  return new OttlaError(
    "LEADER_NOT_AVAILABLE",
    "scheduled and deduplicated records wait until another node confirms this broker's clock; start one, or set broker.clock.offset.max.ms=0",
  );
}
