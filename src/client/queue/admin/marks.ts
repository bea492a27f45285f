/**
 * Changes the marks of one partition's letters. The coordinator accepts a change only if it replaces what the
 * caller has read. A redrive adds a claim to the marks, and other callers wait until that is gone or stands still.
 */
import { markedOffsets } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import {
  type Backlog,
  type Marks,
  METADATA_BYTES,
  marksGroupOf,
  marksOf,
  type QueueClients,
  remaining,
} from "./letters.ts";

/** A claim that has not been renewed for this long belongs to a caller that has died. */
export const CLAIM_MS = 10_000;
const RENEW_MS = 2_000;
const POLL_MS = 100;
/** A claim has no digits, so every reader of marks skips it. A letter that changes with each renewal ends it. */
const CLAIM_START = ",~";
const ID_LETTERS = 10;
const MARKS_BYTES = METADATA_BYTES - CLAIM_START.length - ID_LETTERS - 1;
/** Each failed attempt means that another caller has changed the marks. */
const ATTEMPTS = 1_000;

/** Like `marksOf`, and leaves space for a claim. */
export function claimableMarks(sent: ReadonlySet<number>, below: number): Marks | undefined {
  return marksOf(sent, below, MARKS_BYTES);
}

/** How many more letters fit into the marks, whichever of them are sent. */
export function markableCount({ sent, to }: Backlog, below: number): number {
  const usedBytes = claimableMarks(sent, below)?.metadata.length ?? MARKS_BYTES;
  return Math.floor((MARKS_BYTES - usedBytes) / `,${to}`.length);
}

export function tooManyMarks(): OttlaError {
  return new OttlaError(
    "INVALID_REQUEST",
    "too many letters of a partition were sent back or discarded ahead of an older one; choose that one too, or all",
    { field: "letters" },
  );
}

export class PartitionMarks {
  readonly #clients: QueueClients;
  readonly #groupId: string;
  readonly #backlog: Backlog;
  /** The start of this caller's claim. */
  #claim = "";
  #renewalsCount = 0;
  /** Keeps the renewals and the other writes of a claim in order. */
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(clients: QueueClients, queueId: string, backlog: Backlog) {
    this.#clients = clients;
    this.#groupId = marksGroupOf(queueId);
    this.#backlog = backlog;
  }

  /** Adds marks in one step. Returns the backlog as it was just before. */
  async add(added: Marks): Promise<Backlog> {
    const before = await this.#change(
      () => this.#unclaimed(),
      (stored) => joined(stored, added),
    );
    return remaining(this.#backlog, before);
  }

  /**
   * Runs `work` while no other caller changes the marks. Its `store` adds marks, and rejects if the claim was
   * taken over. A caller who may not store marks fails before `work`, which would repeat its jobs at each try.
   */
  async whileClaimed(
    work: (backlog: Backlog, store: (added?: Marks) => Promise<void>) => Promise<void>,
  ): Promise<void> {
    const { random, timers } = this.#clients;
    const id = Array.from({ length: ID_LETTERS }, () => letterAt(random.below(26)));
    this.#claim = CLAIM_START + id.join("");
    const start = { offset: this.#backlog.from, metadata: "" };
    const before = await this.#change(
      () => this.#unclaimed(),
      (stored) => this.#claimed(joined(stored, start)),
    );
    const store = (added = start): Promise<void> => this.#store(added, true);
    // The next `store` reports a renewal's failure.
    const renewals = timers.every(RENEW_MS, () => void store().catch(() => undefined));
    try {
      await work(remaining(this.#backlog, before), store);
    } finally {
      renewals.cancel();
      // A claim that stays only delays the next caller.
      await this.#store(start, false).catch(() => undefined);
    }
  }

  /** The marks of jobs that were sent are stored even without the claim. */
  #store(added: Marks, keepsClaim: boolean): Promise<void> {
    const write = async (): Promise<void> => {
      const before = await this.#change(
        () => this.#read(),
        (stored) => {
          const marks = joined(stored, added);
          if (this.#isOwn(stored)) return keepsClaim ? this.#claimed(marks) : marks;
          return { ...marks, metadata: marks.metadata + claimIn(stored) };
        },
      );
      if (!keepsClaim || this.#isOwn(before)) return;
      const message = `another redrive or discard has taken over, because this one was silent for ${CLAIM_MS / 1_000} s`;
      throw new OttlaError("INVALID_UPDATE_VERSION", message);
    };
    const written = this.#lastWrite.then(write);
    this.#lastWrite = written.catch(() => undefined);
    return written;
  }

  /** Returns the marks that were replaced. */
  async #change(read: () => Promise<Marks>, next: (stored: Marks) => Marks): Promise<Marks> {
    const { partition, topic } = this.#backlog;
    for (let attempt = 1; ; attempt++) {
      const replaces = await read();
      const change = { topic, partition, ...next(replaces), replaces };
      try {
        await this.#clients.admin.alterGroupOffsets(this.#groupId, [change]);
        return replaces;
      } catch (thrown) {
        const isOutdated = toOttlaError(thrown).code === "INVALID_UPDATE_VERSION";
        if (!isOutdated || attempt === ATTEMPTS) throw thrown;
      }
    }
  }

  /** Only the pauses count as waiting, so neither a clock nor a slow coordinator ends a claim. */
  async #unclaimed(): Promise<Marks> {
    const { signal, timers } = this.#clients;
    let stored = await this.#read();
    for (let stillMs = 0; claimIn(stored) && !this.#isOwn(stored) && stillMs < CLAIM_MS;) {
      await timers.sleep(POLL_MS, signal);
      const earlier = stored;
      stored = await this.#read();
      stillMs = claimIn(stored) === claimIn(earlier) ? stillMs + POLL_MS : 0;
    }
    return stored;
  }

  async #read(): Promise<Marks> {
    const { partition, topic } = this.#backlog;
    const partitions = [{ topic, partition }];
    const [stored] = await this.#clients.admin.listGroupOffsets(this.#groupId, { partitions });
    return { offset: stored?.offset ?? NONE, metadata: stored?.metadata ?? "" };
  }

  #isOwn(stored: Marks): boolean {
    return this.#claim !== "" && claimIn(stored).startsWith(this.#claim);
  }

  #claimed({ metadata, offset }: Marks): Marks {
    return { offset, metadata: metadata + this.#claim + letterAt(this.#renewalsCount++ % 26) };
  }
}

function joined(stored: Marks, added: Marks): Marks {
  const below = Math.max(stored.offset, added.offset);
  const both = [stored, added].flatMap((one) => [...markedOffsets(one.metadata, below, Infinity)]);
  const marks = claimableMarks(new Set(both), below);
  if (marks === undefined) throw tooManyMarks();
  return marks;
}

function claimIn({ metadata }: Marks): string {
  const at = metadata.indexOf(CLAIM_START);
  return at < 0 ? "" : metadata.slice(at);
}

function letterAt(index: number): string {
  return String.fromCharCode(0x61 + index);
}
