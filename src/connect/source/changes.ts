/** Follows the replication stream, and commits whole transactions with the position after them. */
import type { Context } from "../connector.ts";
import {
  type Begin,
  type Message,
  type Relation,
  type RowChange,
  unixMsOf,
} from "./core/pgoutput.ts";
import { type LastTransaction, type Position, Repeats } from "./core/position.ts";
import type { Replication } from "./replication.ts";
import type { SourceState } from "./state.ts";
import type { Origin } from "./table-topic.ts";
import type { Description, Tables } from "./tables.ts";

/** A transaction whose records take more is committed in parts. */
export const ATOMIC_BYTES: number = 32 * 2 ** 20;
/** The size of a commit that need not be atomic: in a snapshot, and after the first part of a transaction. */
export const PART_BYTES: number = 4 * 2 ** 20;
/** Without changes, the position is stored this often, so that PostgreSQL can delete the WAL of other tables. */
const IDLE_COMMIT_MS = 5_000;

interface OpenTransaction {
  readonly begin: Begin;
  readonly timeMs: number;
  /** Of its changes, how many the topics had before. */
  readonly writtenCount: number;
  changesCount: number;
  /** What the writer had of earlier transactions. */
  earlierBytes: number;
  bytesMax: number;
}

export interface ChangesOptions {
  readonly context: Context;
  readonly replication: Replication;
  readonly tables: Tables;
  readonly state: SourceState;
  /** The slot's position when the stream began. */
  readonly confirmedLsn: number;
  readonly otherHistory: () => Error;
}

export class Changes {
  /** The time at which the topics last had every change that had been committed. */
  currentAtMs: number = Date.now();
  readonly #options: ChangesOptions;
  readonly #repeats: Repeats;
  #lsn: number;
  #last: LastTransaction | null;
  #messages: readonly Message[] = [];
  #at = 0;
  #lastCommitAt = -1;
  #open: OpenTransaction | undefined;
  #committedMs = 0;
  /** Each waits for a change that is no repeat, because a repeat may be from before the last snapshot. */
  readonly #descriptions = new Map<number, Description>();
  #previous: Message | undefined;

  constructor(options: ChangesOptions, position: Position) {
    this.#options = options;
    this.#repeats = new Repeats(position, options.confirmedLsn);
    this.#lsn = position.lsn ?? options.confirmedLsn;
    this.#last = position.last;
  }

  /** Returns, with everything committed, before the first commit from `untilLsn` on, or between transactions once `isDue`. */
  async follow(untilLsn: number, isDue: () => boolean): Promise<void> {
    const { otherHistory, replication } = this.#options;
    for (;;) {
      if (this.#open === undefined && isDue()) break;
      if (this.#at === this.#messages.length) {
        this.#messages = [];
        this.#messages = await replication.take();
        this.#at = 0;
        this.#lastCommitAt = this.#messages.findLastIndex(({ kind }) => kind === "commit");
      }
      const message = this.#messages[this.#at]!;
      if (message.kind === "begin" && message.lsn >= untilLsn) {
        if (!this.#repeats.allows(untilLsn)) throw otherHistory();
        break;
      }
      this.#at++;
      const previous = this.#previous;
      if (message.kind !== "keepalive") this.#previous = message;
      switch (message.kind) {
        case "begin":
          this.#begin(message);
          break;
        case "relation":
          this.#noteRelation(message, previous);
          break;
        case "commit":
          // All that arrived during the last commit shares the next one.
          if (this.#end(message.endLsn) && this.#at > this.#lastCommitAt) await this.commit();
          break;
        case "keepalive":
          if (await this.#keepalive(message, untilLsn)) return await this.commit();
          break;
        case "truncate":
          for (const oid of message.oids) await this.#describe(oid);
          await this.#truncate(message.oids, message.lsn);
          break;
        default:
          if (this.#descriptions.has(message.oid)) await this.#describe(message.oid);
          this.#change(message);
          if (this.#isPartDue()) await this.commit();
      }
    }
    await this.commit();
  }

  /** Inside a transaction, the position counts its changes, so that a restart skips exactly those. */
  async commit(): Promise<void> {
    const { replication, state, tables } = this.#options;
    const open = this.#open;
    if (open !== undefined) {
      open.earlierBytes = 0;
      const { begin, changesCount, writtenCount } = open;
      if (changesCount > writtenCount)
        this.#last = { lsn: begin.lsn, timeUs: begin.timeUs, changesCount };
    }
    const lsn = this.#lsn;
    state.set("position", { system: state.get("position")!.system, lsn, last: this.#last });
    await tables.commit();
    replication.confirmedLsn = lsn;
    this.#committedMs = performance.now();
    if (this.#last !== null)
      this.currentAtMs = Math.max(this.currentAtMs, unixMsOf(this.#last.timeUs));
  }

  #noteRelation({ columns, logsWholeRows, oid }: Relation, previous: Message | undefined): void {
    // A partition's description follows its table's.
    const isPartition = previous?.kind === "relation" && !this.#options.tables.has(oid);
    const table = isPartition ? this.#descriptions.get(previous.oid) : undefined;
    if (table !== undefined) {
      table.partitions.push(oid);
      table.logsWholeRows &&= logsWholeRows;
    }
    const { xid } = this.#open!.begin;
    this.#descriptions.set(oid, { columns, logsWholeRows, partitions: [], xid });
  }

  async #describe(oid: number): Promise<void> {
    const description = this.#descriptions.get(oid);
    if (description === undefined) return;
    if (this.#open!.changesCount < this.#open!.writtenCount) description.partitions.length = 0;
    else {
      this.#descriptions.delete(oid);
      await this.#options.tables.describe(oid, description);
    }
  }

  #begin(begin: Begin): void {
    const writtenCount = this.#repeats.writtenCount(begin);
    if (writtenCount === undefined) throw this.#options.otherHistory();
    // Brokers refuse a timestamp that is far ahead, as from a database whose clock is wrong.
    const timeMs = Math.min(unixMsOf(begin.timeUs), Date.now());
    const earlierBytes = this.#options.tables.writer.bytes;
    if (earlierBytes === 0) this.currentAtMs = timeMs;
    this.#open = {
      begin,
      timeMs,
      writtenCount,
      changesCount: 0,
      earlierBytes,
      bytesMax: ATOMIC_BYTES,
    };
  }

  /** Returns whether records wait for a commit. */
  #end(endLsn: number): boolean {
    const { begin, writtenCount } = this.#open!;
    if (writtenCount < Number.POSITIVE_INFINITY)
      this.#last = { lsn: begin.lsn, timeUs: begin.timeUs };
    this.#lsn = Math.max(this.#lsn, endLsn);
    this.#open = undefined;
    return this.#options.tables.hasRecords;
  }

  #change(change: RowChange): void {
    const open = this.#open!;
    if (++open.changesCount > open.writtenCount)
      this.#options.tables.change(change, originOf(open, change.lsn));
  }

  /** Whether the transaction has become too large to wait for its end. */
  #isPartDue(): boolean {
    const open = this.#open!;
    if (this.#options.tables.writer.bytes - open.earlierBytes <= open.bytesMax) return false;
    open.bytesMax = PART_BYTES;
    return true;
  }

  /** It finds the keys in the topics, so earlier changes are committed first. A restart deletes the keys that are left. */
  async #truncate(oids: readonly number[], lsn: number): Promise<void> {
    const open = this.#open!;
    const { tables } = this.#options;
    if (open.changesCount >= open.writtenCount) {
      if (tables.hasRecords) await this.commit();
      await tables.truncate(oids, originOf(open, lsn), async () => {
        if (tables.writer.bytes > ATOMIC_BYTES) await this.commit();
      });
    }
    open.changesCount++;
  }

  /** Returns whether the stream has reached `untilLsn`. */
  async #keepalive(
    { lsn, timeUs, wantsReply }: Extract<Message, { kind: "keepalive" }>,
    untilLsn: number,
  ): Promise<boolean> {
    const { otherHistory, replication, tables } = this.#options;
    if (this.#open !== undefined) return false;
    if (!this.#repeats.allows(lsn)) throw otherHistory();
    this.#lsn = Math.max(this.#lsn, lsn);
    if (!tables.hasRecords) this.currentAtMs = unixMsOf(timeUs);
    // A server that shuts down waits until its last position is confirmed.
    const isDue = wantsReply || performance.now() - this.#committedMs >= IDLE_COMMIT_MS;
    if (isDue && this.#lsn > replication.confirmedLsn) {
      await this.commit();
      replication.sendStatus();
    }
    return lsn >= untilLsn;
  }
}

function originOf({ begin, timeMs }: OpenTransaction, lsn: number): Origin {
  return { timeMs, lsn, xid: begin.xid };
}
