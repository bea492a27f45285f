/** A task's queues of held events: one for each holding step and earlier stage. */
import { ExpiringSet } from "../../core/held/expiring-set.ts";
import { compareHeld, HeldLane } from "../../core/held/held-input.ts";
import { type Cursor, type Extent, StoredQueue } from "../../core/held/stored-queue.ts";
import type { Rows, Steps } from "../../core/operator.ts";
import { HELD_ROW } from "../../core/rows.ts";
import type { Step } from "../graph.ts";
import type { TaskInputs } from "../task-inputs.ts";
import {
  type Copy,
  decodeHeld,
  encodeHeld,
  type HeldEvent,
  type StoredEvent,
} from "./held-format.ts";
import { type Address, addressOf, findHolder, hostOf } from "./holders.ts";

export interface QueuedEvent extends StoredEvent {
  readonly step: Step;
  /** Only for the last event of a line. */
  readonly next: Cursor | undefined;
}

export interface Arrived {
  readonly step: Step;
  readonly stage: number;
  readonly held: HeldEvent;
}

/** One item of `HELD_ROW`. */
interface Listed extends Extent {
  readonly stage: number;
  readonly address: Address | undefined;
  /** Of the first event. Its line can start with some that were taken. */
  readonly serial: number;
}

interface Queue extends Pick<Listed, "stage" | "address"> {
  readonly step: Step;
  readonly lane: HeldLane<QueuedEvent>;
}

export class HeldQueues {
  readonly #steps: readonly Step[];
  readonly #stores: ReadonlyMap<string, Rows>;
  readonly #inputs: TaskInputs;
  readonly #partition: number;
  readonly #queues: Queue[] = [];
  #serial = 0;

  constructor(
    steps: readonly Step[],
    stores: ReadonlyMap<string, Rows>,
    inputs: TaskInputs,
    partition: number,
  ) {
    this.#steps = steps;
    this.#stores = stores;
    this.#inputs = inputs;
    this.#partition = partition;
  }

  /** Returns the queues that an earlier processor left, which may have had another topology. */
  *load(): Steps<readonly Queue[]> {
    for (const [host, rows] of this.#stores) {
      yield* rows.load([HELD_ROW]);
      const { data = "[]", timestamp = 0 } = rows.get(HELD_ROW) ?? {};
      this.#serial = Math.max(this.#serial, timestamp);
      for (const { address, serial, stage, ...extent } of JSON.parse(data) as Listed[])
        yield* this.#read(
          this.#open(findHolder(host, address, this.#steps), stage, extent),
          serial,
        );
    }
    return this.#queues;
  }

  /** Takes all of a step's events, without waiting for their turn. */
  *drain(step: Step): Steps<QueuedEvent[]> {
    const events: QueuedEvent[] = [];
    for (const queue of this.#queues.filter((each) => each.step === step)) {
      const { lane } = queue;
      while (lane.queue.hasUnread) yield* this.#read(queue);
      for (; lane.head !== undefined; lane.shift()) events.push(lane.head);
    }
    return events.sort(compareHeld);
  }

  /** Ends a batch: deletes the events that it took, and adds those that it held, in order. */
  *update(arrived: readonly Arrived[], copiesOf: (event: HeldEvent) => readonly Copy[]): Steps {
    const added = new Map<Queue, StoredEvent[][]>();
    for (const each of arrived) {
      const queue = this.#queueOf(each);
      const lines = added.get(queue) ?? [];
      added.set(queue, lines);
      if (lines.at(-1)?.[0]?.record !== each.held.record) lines.push([]);
      lines.at(-1)!.push({ serial: this.#serial++, copies: copiesOf(each.held), ...each.held });
    }
    const changed = new Set<string>();
    for (const queue of this.#queues) {
      const { lane, step } = queue;
      const [taken, own] = [lane.compact(), added.get(queue)];
      const end = taken.findLast(({ next }) => next)?.next;
      if (end) lane.queue.deleteBefore(end);
      if (own) lane.queue.append(own.map(encodeHeld));
      if (taken.length > 0 || own) changed.add(hostOf(step)!);
      if (lane.isStarved) yield* this.#read(queue);
    }
    for (const host of changed) {
      const listed = this.#queues
        .filter(({ lane, step }) => lane.head && hostOf(step) === host)
        .map(
          ({ address, lane, stage }): Listed => ({
            address,
            stage,
            serial: lane.head!.serial,
            ...lane.queue.extent,
          }),
        );
      const row = { timestamp: this.#serial, data: JSON.stringify(listed) };
      this.#stores.get(host)!.set(HELD_ROW, listed.length > 0 ? row : undefined);
    }
  }

  /** Call it after `update`. Stores the names until all events that are now queued have been taken. */
  *remember(names: readonly string[]): Steps {
    const waiting = this.#queues.filter(({ lane }) => lane.head);
    const firstSerial = Math.min(...waiting.map(({ lane }) => lane.head!.serial));
    for (const rows of this.#stores.values()) yield* new ExpiringSet(rows).expire(firstSerial);
    if (waiting.length === 0) return;
    const set = new ExpiringSet(this.#stores.get(hostOf(waiting[0]!.step)!)!);
    for (const name of names) yield* set.add(name, this.#serial);
  }

  *recall(namesOf: () => readonly string[]): Steps<string[]> {
    const found: string[][] = [];
    for (const rows of this.#stores.values())
      found.push(yield* new ExpiringSet(rows).find(namesOf));
    return found.flat();
  }

  #queueOf({ stage, step }: Arrived): Queue {
    const known = this.#queues.find((each) => each.step === step && each.stage === stage);
    if (known !== undefined) return known;
    const id = Math.max(-1, ...this.#queues.map(({ lane }) => lane.queue.extent.id)) + 1;
    return this.#open(step, stage, { id, first: [0, 0], endRow: 0 });
  }

  #open(step: Step, stage: number, extent: Extent): Queue {
    const lane = new HeldLane<QueuedEvent>(
      new StoredQueue(this.#stores.get(hostOf(step)!)!, extent),
    );
    const queue = { step, stage, lane, address: addressOf(step, this.#steps) };
    this.#inputs.heldInputOf(step).lanes.push(lane);
    this.#queues.push(queue);
    return queue;
  }

  *#read({ lane, step }: Queue, firstSerial = 0): Steps {
    const input = this.#inputs.heldInputOf(step);
    for (const { data, next } of yield* lane.queue.read()) {
      const events = decodeHeld(data, this.#partition);
      for (const event of events.filter(({ serial }) => serial >= firstSerial)) {
        input.seenMs = Math.max(input.seenMs, event.timeMs);
        lane.push(Object.assign(event, { step, next: event === events.at(-1) ? next : undefined }));
      }
    }
  }
}
