/** How much of a run's work is done, as its traffic shows: the records written, and those finished in groups. */
import type { AllEvents } from "../../client/observability/events.ts";
import { readBatchHeader } from "../../core/record/batch.ts";
import type { Calls } from "../../gen/ottla.api.js";
import type { CallNames } from "../report/call-text.ts";

interface Position {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** End offsets, by `keyOf`. */
export type Ends = ReadonlyMap<string, Position>;

/** A consumer group or a queue. */
interface Reader {
  /** Empty until its first assignment. */
  readonly topics: Set<string>;
  /** By `keyOf`: the committed offset, or the number of settled jobs. */
  readonly finished: Map<string, number>;
}

/** Accept and reject, in `ShareAcknowledgement.Type`. */
const FINAL_OUTCOMES = [1, 3];

const keyOf = ({ partition, topic }: Omit<Position, "offset">): string => `${topic}-${partition}`;

export class Workload {
  /** The records that processes have committed or settled. */
  finishedCount = 0;
  readonly #ends = new Map<string, Position>();
  readonly #readers = new Map<string, Reader>();
  readonly #active = new Set<string>();
  /** The machines that have joined a group, and the topics that they write. */
  readonly #members = new Set<string>();
  readonly #forwarded = new Set<string>();
  /** The group of each share session, from its first request. */
  readonly #queues = new WeakMap<CallNames, string>();
  readonly #settled = new Set<string>();
  /** The sizes of each call's unanswered batches, by `keyOf`. */
  readonly #inFlight = new WeakMap<CallNames, Map<string, number[]>>();

  get groupsCount(): number {
    return this.#readers.size;
  }

  /** The ends of the topics that feed a pipeline's later stages. */
  forwardedEnds(): Ends {
    return new Map([...this.#ends].filter(([, { topic }]) => this.#forwarded.has(topic)));
  }

  ends(): Ends {
    return new Map(this.#ends);
  }

  /** The records before `ends` that groups have yet to finish. */
  backlog(ends: Ends = this.#ends): number {
    let count = 0;
    for (const { finished, topics } of this.#readers.values()) {
      for (const [key, { offset, topic }] of ends) {
        if (topics.size === 0 || topics.has(topic))
          count += Math.max(0, offset - (finished.get(key) ?? 0));
      }
    }
    return count;
  }

  /** Whether records exist, and this machine's program has yet to show if it reads or writes. */
  mayJoin(machine: string): boolean {
    return this.#ends.size > 0 && !this.#active.has(programOf(machine));
  }

  noteAssignment(machine: string, { groupId, partitions }: AllEvents["rebalance"]): void {
    for (const { topic } of partitions) this.#readerOf(machine, groupId)?.topics.add(topic);
  }

  noteRequest(machine: string, call: CallNames, message: unknown): void {
    this.#active.add(programOf(machine));
    const as = <Name extends keyof Calls>(name: Name): Calls[Name]["request"] | undefined =>
      call.method === name ? (message as Calls[Name]["request"]) : undefined;
    for (const each of as("Produce")?.partitions ?? []) {
      this.#batchesOf(call, keyOf(each)).push(readBatchHeader(each.batch).recordsCount);
      if (this.#members.has(machine)) this.#forwarded.add(each.topic);
    }
    for (const each of as("Session")?.calls ?? []) {
      for (const part of Object.values(each))
        if (part?.groupId) this.#readerOf(machine, part.groupId);
      if ("commit" in each && each.commit) this.#commit(machine, each.commit);
    }
    const commit = as("OffsetCommit") ?? as("TransactionOffsetCommit")?.commit;
    if (commit) this.#commit(machine, commit);
    const share = as("ShareSession");
    if (share) this.#settle(machine, call, share);
  }

  noteResponse(call: CallNames, message: unknown): void {
    if (call.method !== "Produce") return;
    for (const { baseOffset, error, partition, topic } of (message as Calls["Produce"]["response"])
      .partitions) {
      const key = keyOf({ topic, partition });
      const offset = baseOffset + (this.#batchesOf(call, key).shift() ?? 1);
      if (!error && baseOffset >= 0 && offset > (this.#ends.get(key)?.offset ?? 0))
        this.#ends.set(key, { topic, partition, offset });
    }
  }

  #commit(machine: string, { groupId, offsets }: Calls["OffsetCommit"]["request"]): void {
    const reader = this.#readerOf(machine, groupId);
    if (reader !== undefined)
      for (const each of offsets) this.#advance(reader, keyOf(each), each.offset);
  }

  #settle(machine: string, call: CallNames, request: Calls["ShareSession"]["request"]): void {
    const groupId = this.#queues.get(call) ?? request.groupId;
    this.#queues.set(call, groupId);
    const reader = this.#readerOf(machine, groupId);
    if (reader === undefined) return;
    const partitions = request.calls.flatMap(
      (each) => ("acknowledge" in each && each.acknowledge?.partitions) || [],
    );
    for (const { partition, ranges, topicId } of partitions) {
      const key = keyOf({ topic: call.topicOf(topicId), partition });
      const { size } = this.#settled;
      for (const range of ranges.filter(({ type }) => FINAL_OUTCOMES.includes(type))) {
        for (let offset = range.firstOffset; offset <= range.lastOffset; offset++)
          this.#settled.add(`${groupId} ${key} ${offset}`);
      }
      this.#advance(reader, key, (reader.finished.get(key) ?? 0) + this.#settled.size - size);
    }
  }

  #advance({ finished }: Reader, key: string, count: number): void {
    const added = count - (finished.get(key) ?? 0);
    if (added <= 0) return;
    finished.set(key, count);
    this.finishedCount += added;
  }

  /** The test function's own consumers only check results, so they are no readers. */
  #readerOf(machine: string, groupId: string): Reader | undefined {
    if (programOf(machine) === machine) return undefined;
    this.#members.add(machine);
    if (!this.#readers.has(groupId))
      this.#readers.set(groupId, { topics: new Set(), finished: new Map() });
    return this.#readers.get(groupId);
  }

  #batchesOf(call: CallNames, key: string): number[] {
    const batches = this.#inFlight.get(call) ?? new Map<string, number[]>();
    const sizes = batches.get(key) ?? [];
    this.#inFlight.set(call, batches.set(key, sizes));
    return sizes;
  }
}

function programOf(machine: string): string {
  return machine.replace(/-\d+$/, "");
}
