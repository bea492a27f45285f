/**
 * One pass over a history collects each key's sends, acknowledgements and reads in columns, so that a
 * million operations fit in memory. It checks only the history's form. It also records what was known
 * before each invoke, which only the order of lines can tell.
 */
import type {
  CommittingLine,
  DeliverLine,
  HistoryLine,
  InvokeLine,
  InvokeOf,
  JsonObject,
  JsonValue,
  OkLine,
  OkOf,
  OperationName,
  PolledRecord,
} from "./format.ts";
import { type Commit, type Drain, GroupTables } from "./group-tables.ts";
import { FAIL, INFO, NEVER_SENT, OK, OPEN, type Outcome } from "./outcome.ts";
import { HistoryError } from "./parse.ts";
import { QueueTables, type Settlement } from "./queue-tables.ts";
import type { FetchedOffset, Transaction } from "./transaction-tables.ts";

export { FAIL, INFO, NEVER_SENT, OK, OPEN, type Outcome };

/** In `sent.acks`, for acks=1 and acks=all, which promise the same. */
export const ACKNOWLEDGES = 1;

/** From where a reader's next record is expected. */
export const ANYWHERE = 0;
/** It asked for the log's start, whichever that is. */
export const FROM_START = 1;
/** It named an offset, or was told where the log starts. */
export const FROM_OFFSET = 2;
/** It goes on behind the last record that it was given. */
export const FROM_RECORD = 3;

/** What is sent to a key. One row per value; rows are numbered by `idOf`. */
export class SentValues {
  readonly idOf = new Map<string, number>();
  readonly names: string[] = [];
  readonly outcome: number[] = [];
  readonly invokedAt: number[] = [];
  /** The line of its completion, -1 without one. */
  readonly completedAt: number[] = [];
  /** As acknowledged, -1 where the client was told none. */
  readonly offset: number[] = [];
  readonly acks: number[] = [];
  readonly idempotent: boolean[] = [];
  readonly process: number[] = [];
  /** Key of the record itself; undefined where the history does not say it. */
  readonly recordKey: (string | undefined)[] = [];
  readonly tombstone: boolean[] = [];
  /** The largest offset that anyone knew to be committed as the send was invoked; -1 for none. */
  readonly knownBefore: number[] = [];
  readonly knownBeforeAt: number[] = [];
  /** Only transactional values have an entry. */
  readonly transaction = new Map<number, Transaction>();
  /** The first line in which a read_committed client received a transactional value. */
  readonly readCommittedAt = new Map<number, number>();

  get count(): number {
    return this.names.length;
  }

  id(name: string): number {
    let id = this.idOf.get(name);
    if (id === undefined) {
      id = this.names.length;
      this.idOf.set(name, id);
      this.names.push(name);
      this.outcome.push(NEVER_SENT);
      this.invokedAt.push(-1);
      this.completedAt.push(-1);
      this.offset.push(-1);
      this.acks.push(0);
      this.idempotent.push(false);
      this.process.push(-1);
      this.recordKey.push(undefined);
      this.tombstone.push(false);
      this.knownBefore.push(-1);
      this.knownBeforeAt.push(-1);
    }
    return id;
  }
}

/** What one poll gave of one key: records `start` to `end` of the key's `readOffsets`. */
export class Deliveries {
  readonly start: number[] = [];
  readonly end: number[] = [];
  readonly invokedAt: number[] = [];
  readonly completedAt: number[] = [];
  readonly process: number[] = [];
  readonly ahead: boolean[] = [];
  /** The offset that the reader expected first, and why. */
  readonly next: number[] = [];
  readonly from: number[] = [];
  /** The line of the assign that placed the reader where it began; -1 if nobody knows. */
  readonly assignedAt: number[] = [];
  /** The log start that it was sent to before the first record, -1 without. */
  readonly reset: number[] = [];
}

export interface Deletion {
  readonly invokedAt: number;
  readonly before: number;
  completedAt: number;
  outcome: Outcome;
  lowWatermark: number;
}

export interface ListedOffset {
  readonly which: "earliest" | "latest";
  readonly invokedAt: number;
  readonly completedAt: number;
  readonly offset: number;
  /** As for sends. */
  readonly knownBefore: number;
  readonly knownBeforeAt: number;
}

export class KeyTable {
  readonly name: string;
  /** Without partition and without what comes after `@`. */
  readonly topic: string;
  readonly sent = new SentValues();
  readonly readOffsets: number[] = [];
  readonly readValues: number[] = [];
  readonly deliveries = new Deliveries();
  readonly deletions: Deletion[] = [];
  readonly listed: ListedOffset[] = [];
  /** Read before any line sent it: value and line of the poll. */
  readonly unsent: { readonly value: number; readonly at: number }[] = [];
  known = -1;
  knownAt = -1;

  constructor(name: string) {
    this.name = name;
    this.topic = name.slice(0, name.lastIndexOf("-")).replace(/@.*$/, "");
  }

  /** Committed for certain, to the knowledge of whoever wrote line `at`. */
  learn(offset: number, at: number): void {
    if (offset > this.known) {
      this.known = offset;
      this.knownAt = at;
    }
  }
}

export interface AdminOperation {
  readonly call: string;
  readonly args: JsonObject;
  readonly invokedAt: number;
  completedAt: number;
  outcome: Outcome;
  result: JsonValue;
  error: string | undefined;
}

export interface FinalRead {
  readonly invokedAt: number;
  readonly keys: readonly string[];
  /** What was known of each of its keys as it began. */
  readonly knownBefore: ReadonlyMap<string, { readonly offset: number; readonly at: number }>;
  completedAt: number;
  outcome: Outcome;
  ends: ReadonlyMap<string, number>;
}

export interface OutcomeCounts {
  ok: number;
  fail: number;
  info: number;
}

interface Position {
  offset: number;
  from: number;
  /** As `Deliveries.assignedAt`. */
  readonly assignedAt: number;
}

interface Process {
  readonly name: string;
  readonly id: number;
  crashedAt: number;
  /** The line of the open poll or assign, -1. A consumer does one at a time. */
  readingSince: number;
  readsCommitted: boolean;
  readonly next: Map<KeyTable, Position>;
}

type OpenOperation = {
  readonly process: Process;
  readonly line: InvokeLine;
  readonly taken: unknown;
};

export class HistoryTables {
  readonly keys = new Map<string, KeyTable>();
  readonly processNames: string[] = [];
  readonly admin: AdminOperation[] = [];
  readonly finals: FinalRead[] = [];
  readonly counts: Record<OperationName, OutcomeCounts> = {
    assign: noOutcomes(),
    poll: noOutcomes(),
    send: noOutcomes(),
    listOffsets: noOutcomes(),
    deleteRecords: noOutcomes(),
    admin: noOutcomes(),
    final: noOutcomes(),
    commit: noOutcomes(),
    drain: noOutcomes(),
    txn: noOutcomes(),
    fetchOffsets: noOutcomes(),
    settle: noOutcomes(),
  };
  readonly transactions = new Map<string, Transaction>();
  readonly fetchedOffsets: FetchedOffset[] = [];
  readonly groups = new GroupTables();
  readonly queues = new QueueTables();
  linesCount = 0;
  readsCount = 0;
  crashesCount = 0;
  faultsCount = 0;
  readonly #processes = new Map<string, Process>();
  readonly #open = new Map<number, OpenOperation>();
  #last = -1;
  #lastNs = 0;

  /** Throws `HistoryError` for a line that cannot follow those before. */
  take(line: HistoryLine): void {
    const { i, t, p } = line;
    if (i <= this.#last) wrong(line, "i", i, `more than ${this.#last}, that of the line before`);
    if (t < this.#lastNs) wrong(line, "t", t, `${this.#lastNs}, that of the line before, or more`);
    this.#last = i;
    this.#lastNs = t;
    this.linesCount++;
    if (line.f === "fault") {
      if (line.phase === "begin") this.faultsCount++;
      return;
    }
    if (line.f === "state") return;
    const process = this.#process(p);
    if (process.crashedAt >= 0) {
      wrong(line, "p", p, `another name, as this process crashed with i ${process.crashedAt}`);
    }
    if (line.f === "crash") {
      process.crashedAt = i;
      process.next.clear();
      this.groups.crash(process.id);
      this.crashesCount++;
    } else if (line.f === "own") {
      const { auto = false, generation, group } = line;
      for (const key of line.keys) {
        this.groups.own(group, key, { process: process.id, generation, at: i, auto });
      }
    } else if (line.f === "disown") {
      for (const key of line.keys) this.groups.disown(line.group, key, process.id);
    } else if (line.f === "deliver") {
      for (const name in line.recs) this.#given(process, line, name);
    } else if (line.f === "committing") {
      this.#committing(line);
    } else if (line.f === "acquire" || line.f === "deadLetter" || line.f === "drained") {
      this.queues.take(line);
    } else if (line.type === "invoke") {
      this.#open.set(i, { process, line, taken: this.#invoke(process, line) });
    } else {
      const open = this.#open.get(line.of);
      if (open === undefined || open.process !== process || open.line.f !== line.f) {
        wrong(line, "of", line.of, `the i of an open invoke of ${line.f} by ${p}`);
      }
      this.#open.delete(line.of);
      this.counts[line.f][line.type]++;
      if (line.type === "ok") this.#ok(open, line);
      else this.#notOk(open, line.type === "fail" ? FAIL : INFO, line.i, line.error);
    }
  }

  /** What was never completed may or may not have happened. */
  finish(): void {
    for (const { line } of this.#open.values()) this.counts[line.f].info++;
  }

  key(name: string): KeyTable {
    let table = this.keys.get(name);
    if (table === undefined) {
      table = new KeyTable(name);
      this.keys.set(name, table);
    }
    return table;
  }

  #process(name: string): Process {
    let process = this.#processes.get(name);
    if (process === undefined) {
      const id = this.processNames.push(name) - 1;
      process = {
        name,
        id,
        crashedAt: -1,
        readingSince: -1,
        readsCommitted: true,
        next: new Map(),
      };
      this.#processes.set(name, process);
    }
    return process;
  }

  #invoke(process: Process, line: InvokeLine): unknown {
    switch (line.f) {
      case "send":
        return this.#send(process, line);
      case "assign":
      case "poll":
        if (process.readingSince >= 0) {
          wrong(
            line,
            "f",
            line.f,
            `nothing that reads, as i ${process.readingSince} of ${line.p} is open`,
          );
        }
        process.readingSince = line.i;
        if (line.f === "assign") process.readsCommitted = line.isolation !== "read_uncommitted";
        return undefined;
      case "listOffsets": {
        const { known, knownAt } = this.key(line.key);
        return { known, knownAt };
      }
      case "deleteRecords": {
        const deletion: Deletion = {
          invokedAt: line.i,
          before: line.before,
          completedAt: -1,
          outcome: OPEN,
          lowWatermark: -1,
        };
        this.key(line.key).deletions.push(deletion);
        return deletion;
      }
      case "admin": {
        const operation: AdminOperation = {
          call: line.call,
          args: line.args,
          invokedAt: line.i,
          completedAt: -1,
          outcome: OPEN,
          result: null,
          error: undefined,
        };
        this.admin.push(operation);
        return operation;
      }
      case "final":
        return this.#final(line);
      case "commit": {
        const { generation, group, i: invokedAt, offsets } = line;
        return this.groups.commit(group, offsets, { process: process.id, generation, invokedAt });
      }
      case "drain":
        return this.groups.drain(line.group, line.keys, line.i);
      case "txn":
        return this.#begin(line);
      case "fetchOffsets":
        return undefined;
      case "settle":
        return (
          this.queues.settle(line) ??
          wrong(line, "delivery", line.delivery, `the i of an acquire by ${line.p}`)
        );
    }
  }

  #begin(line: InvokeOf<"txn">): Transaction {
    const { txn: name, excused = false, i: invokedAt } = line;
    const known = this.transactions.get(name);
    if (known !== undefined) wrong(line, "txn", name, `a new name; i ${known.invokedAt} has it`);
    const transaction: Transaction = {
      name,
      invokedAt,
      excused,
      sends: [],
      offsets: [],
      committingAt: -1,
      completedAt: -1,
      outcome: OPEN,
      observedAt: -1,
    };
    this.transactions.set(name, transaction);
    return transaction;
  }

  #transaction(line: HistoryLine, name: string): Transaction {
    return this.transactions.get(name) ?? wrong(line, "txn", name, "the name of an invoked txn");
  }

  #committing(line: CommittingLine): void {
    const transaction = this.#transaction(line, line.txn);
    if (transaction.committingAt === -1) transaction.committingAt = line.i;
    const { group, offsets = {} } = line;
    for (const [key, offset] of Object.entries(offsets)) {
      if (group === undefined) wrong(line, "group", null, "the group of the offsets");
      transaction.offsets.push({ group, key, offset });
    }
  }

  #send({ id: processId }: Process, line: InvokeOf<"send">): undefined {
    const key = this.key(line.key);
    const { sent } = key;
    const id = sent.id(line.value);
    if (sent.invokedAt[id] !== -1) {
      wrong(
        line,
        "value",
        line.value,
        `one that is new to ${line.key}; i ${sent.invokedAt[id]} sent it`,
      );
    }
    sent.outcome[id] = OPEN;
    sent.invokedAt[id] = line.i;
    sent.acks[id] = line.acks === 0 ? 0 : ACKNOWLEDGES;
    sent.idempotent[id] = line.idempotent;
    sent.process[id] = processId;
    sent.recordKey[id] = line.recordKey;
    sent.tombstone[id] = line.tombstone === true;
    sent.knownBefore[id] = key.known;
    sent.knownBeforeAt[id] = key.knownAt;
    const { source, txn } = line;
    if (txn === undefined) {
      if (source !== undefined) wrong(line, "source", source, "none in a send without txn");
      return;
    }
    const transaction = this.#transaction(line, txn);
    sent.transaction.set(id, transaction);
    transaction.sends.push({ key: line.key, value: id, source });
  }

  #final({ i, keys }: InvokeOf<"final">): FinalRead {
    const knownBefore = new Map(
      keys.map((name) => {
        const { known, knownAt } = this.key(name);
        return [name, { offset: known, at: knownAt }];
      }),
    );
    const final: FinalRead = {
      invokedAt: i,
      keys,
      knownBefore,
      completedAt: -1,
      outcome: OPEN,
      ends: new Map(),
    };
    this.finals.push(final);
    return final;
  }

  #ok({ process, line: invoke, taken }: OpenOperation, line: OkLine): void {
    switch (line.f) {
      case "send":
        this.#acknowledged(invoke as InvokeOf<"send">, line);
        break;
      case "assign":
        process.readingSince = -1;
        this.#assigned(process, invoke as InvokeOf<"assign">);
        break;
      case "poll":
        process.readingSince = -1;
        this.#polled(process, invoke as InvokeOf<"poll">, line);
        break;
      case "listOffsets": {
        const { key, which, i } = invoke as InvokeOf<"listOffsets">;
        const { known, knownAt } = taken as { readonly known: number; readonly knownAt: number };
        this.key(key).listed.push({
          which,
          invokedAt: i,
          completedAt: line.i,
          offset: line.offset,
          knownBefore: known,
          knownBeforeAt: knownAt,
        });
        break;
      }
      case "deleteRecords": {
        const deletion = taken as Deletion;
        deletion.outcome = OK;
        deletion.completedAt = line.i;
        deletion.lowWatermark = line.lowWatermark;
        break;
      }
      case "admin": {
        const operation = taken as AdminOperation;
        operation.outcome = OK;
        operation.completedAt = line.i;
        operation.result = line.result ?? null;
        break;
      }
      case "final": {
        const final = taken as FinalRead;
        for (const name of final.keys) {
          if (line.ends[name] === undefined) {
            wrong(line, "ends", line.ends, `an end for each key of i ${line.of}, ${name} too`);
          }
        }
        final.outcome = OK;
        final.completedAt = line.i;
        final.ends = new Map(Object.entries(line.ends));
        break;
      }
      case "commit":
        for (const commit of taken as readonly Commit[]) endWithout(commit, OK, line.i);
        break;
      case "txn":
        if ((taken as Transaction).committingAt === -1) {
          wrong(line, "type", line.type, "fail or info, as there is no committing line");
        }
        endWithout(taken as Transaction, OK, line.i);
        break;
      case "fetchOffsets": {
        const { group, keys, i: invokedAt } = invoke as InvokeOf<"fetchOffsets">;
        for (const key of keys) {
          const offset = line.offsets[key] ?? -1;
          this.fetchedOffsets.push({ group, key, offset, invokedAt, completedAt: line.i });
        }
        break;
      }
      case "settle":
      case "drain":
        endWithout(taken as Drain | Settlement, OK, line.i);
    }
  }

  #notOk(
    { process, line, taken }: OpenOperation,
    outcome: Outcome,
    at: number,
    error?: string,
  ): void {
    switch (line.f) {
      case "send": {
        const { sent } = this.key(line.key);
        const id = sent.id(line.value);
        sent.outcome[id] = outcome;
        sent.completedAt[id] = at;
        break;
      }
      case "assign":
      case "poll":
        process.readingSince = -1;
        // It may have moved on behind records that it then dropped.
        if (outcome !== FAIL) process.next.clear();
        break;
      case "admin":
        (taken as AdminOperation).error = error;
        endWithout(taken as AdminOperation, outcome, at);
        break;
      case "deleteRecords":
      case "final":
      case "drain":
      case "settle":
      case "txn":
        endWithout(taken as Deletion | FinalRead | Drain | Settlement | Transaction, outcome, at);
        break;
      case "commit":
        for (const commit of taken as readonly Commit[]) endWithout(commit, outcome, at);
        break;
      case "listOffsets":
      case "fetchOffsets":
    }
  }

  #acknowledged(invoke: InvokeOf<"send">, { i, offset }: OkOf<"send">): void {
    const key = this.key(invoke.key);
    const { sent } = key;
    const id = sent.id(invoke.value);
    sent.outcome[id] = OK;
    sent.completedAt[id] = i;
    if (offset === undefined) return;
    sent.offset[id] = offset;
    if (invoke.acks !== 0) key.learn(offset, i);
  }

  #assigned({ next }: Process, { i: assignedAt, keys, seek }: InvokeOf<"assign">): void {
    const before = new Map(next);
    next.clear();
    for (const name of keys) {
      const key = this.key(name);
      const offset = typeof seek === "object" ? seek[name] : undefined;
      if (offset !== undefined) next.set(key, { offset, from: FROM_OFFSET, assignedAt });
      else if (seek === "beginning") next.set(key, { offset: 0, from: FROM_START, assignedAt });
      else if (seek !== "end") {
        const kept = before.get(key);
        if (kept !== undefined) next.set(key, kept);
      }
    }
  }

  #polled(process: Process, invoke: InvokeOf<"poll">, line: OkOf<"poll">): void {
    const { recs, resets = {} } = line;
    for (const name in resets)
      if (recs[name] === undefined) this.#deliver(process, invoke, line, name);
    for (const name in recs) this.#deliver(process, invoke, line, name);
  }

  #deliver(process: Process, invoke: InvokeOf<"poll">, line: OkOf<"poll">, name: string): void {
    const key = this.key(name);
    const records = line.recs[name] ?? [];
    const reset = line.resets?.[name] ?? -1;
    if (records.length === 0 && reset < 0) return;
    let next = process.next.get(key);
    this.#read(key, records, {
      invokedAt: invoke.i,
      completedAt: line.i,
      process: process.id,
      ahead: invoke.ahead === true,
      readsCommitted: process.readsCommitted,
      next: next?.offset ?? -1,
      from: next?.from ?? ANYWHERE,
      assignedAt: next?.assignedAt ?? -1,
      reset,
    });
    if (next === undefined) {
      next = { offset: 0, from: ANYWHERE, assignedAt: -1 };
      process.next.set(key, next);
    }
    const last = records.at(-1);
    if (last === undefined) {
      next.offset = reset;
      next.from = FROM_OFFSET;
    } else {
      next.offset = last[0] + 1;
      next.from = FROM_RECORD;
    }
  }

  /**
   * A member of a group goes on behind what it was given. Where a log has lost its beginning it may
   * be sent to the new one without a word, as whoever asked for the log's start.
   */
  #given({ id: process }: Process, { group, i, recs }: DeliverLine, name: string): void {
    const key = this.key(name);
    const records = recs[name] ?? [];
    const [first] = records;
    const last = records.at(-1);
    if (first === undefined || last === undefined) return;
    const next = this.groups.expected(group, name, process);
    const values = this.#read(key, records, {
      invokedAt: i,
      completedAt: i,
      process,
      ahead: true,
      readsCommitted: true,
      next,
      from: next < 0 ? ANYWHERE : FROM_START,
      assignedAt: -1,
      reset: -1,
    });
    this.groups.give(group, name, { process, at: i, values, first: first[0], last: last[0] });
  }

  #read(key: KeyTable, records: readonly PolledRecord[], delivery: Delivery): readonly number[] {
    const { deliveries, readOffsets, readValues, sent } = key;
    const { completedAt } = delivery;
    deliveries.invokedAt.push(delivery.invokedAt);
    deliveries.completedAt.push(completedAt);
    deliveries.process.push(delivery.process);
    deliveries.ahead.push(delivery.ahead);
    deliveries.next.push(delivery.next);
    deliveries.from.push(delivery.from);
    deliveries.assignedAt.push(delivery.assignedAt);
    deliveries.reset.push(delivery.reset);
    deliveries.start.push(readOffsets.length);
    const values = records.map(([offset, value]) => {
      const id = sent.id(value);
      if (sent.outcome[id] === NEVER_SENT) key.unsent.push({ value: id, at: completedAt });
      if (delivery.readsCommitted && sent.transaction.has(id) && !sent.readCommittedAt.has(id)) {
        sent.readCommittedAt.set(id, completedAt);
      }
      readOffsets.push(offset);
      readValues.push(id);
      key.learn(offset, completedAt);
      return id;
    });
    deliveries.end.push(readOffsets.length);
    this.readsCount += records.length;
    return values;
  }
}

/** What a poll or a member of a group was given, for the columns of `Deliveries`. */
interface Delivery {
  readonly invokedAt: number;
  readonly completedAt: number;
  readonly process: number;
  readonly ahead: boolean;
  readonly readsCommitted: boolean;
  readonly next: number;
  readonly from: number;
  readonly assignedAt: number;
  readonly reset: number;
}

function endWithout(
  operation: { outcome: Outcome; completedAt: number },
  outcome: Outcome,
  at: number,
): void {
  operation.outcome = outcome;
  operation.completedAt = at;
}

function noOutcomes(): OutcomeCounts {
  return { ok: 0, fail: 0, info: 0 };
}

function wrong(line: HistoryLine, field: string, value: unknown, allowed: string): never {
  throw new HistoryError(
    `field "${field}" of the line with i ${line.i} is ${JSON.stringify(value)}, allowed: ${allowed}`,
  );
}
