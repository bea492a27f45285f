/** A task's queues of held events: one for each holding step and earlier stage. */
import { groupBy } from "../../../core/base/group-by.ts";
import { compareHeld, type HeldEntry, HeldLane } from "../../core/held/held-input.ts";
import { type Cursor, type Extent, StoredQueue } from "../../core/held/stored-queue.ts";
import type { Rows, Steps } from "../../core/operator.ts";
import { HELD_ROW } from "../../core/rows.ts";
import type { Step } from "../graph.ts";
import type { TaskInputs } from "../task-inputs.ts";
import { decodeHeld, encodeHeld, type HeldEvent } from "./held-format.ts";
import { type Address, addressOf, findHolder, hostOf } from "./holders.ts";

export interface QueuedEvent extends HeldEvent, Pick<HeldEntry, "serial"> {
  readonly step: Step;
  readonly next: Cursor;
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
      for (const { address, stage, ...extent } of JSON.parse(data) as Listed[])
        yield* this.#read(this.#open(findHolder(host, address, this.#steps), stage, extent));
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
  *update(arrived: readonly Arrived[]): Steps {
    const lines = arrived.map((each) => ({
      queue: this.#queueOf(each),
      line: encodeHeld(each.held, this.#serial++),
    }));
    const added = groupBy(lines, ({ queue }) => queue);
    const changed = new Set<string>();
    for (const queue of this.#queues) {
      const { lane, step } = queue;
      const [last, own] = [lane.compact().at(-1), added.get(queue)];
      if (last) lane.queue.deleteBefore(last.next);
      if (own) lane.queue.append(own.map(({ line }) => line));
      if (last || own) changed.add(hostOf(step)!);
      if (lane.isStarved) yield* this.#read(queue);
    }
    for (const host of changed) {
      const listed = this.#queues
        .filter(({ lane, step }) => lane.head && hostOf(step) === host)
        .map(({ address, lane, stage }): Listed => ({ address, stage, ...lane.queue.extent }));
      const row = { timestamp: this.#serial, data: JSON.stringify(listed) };
      this.#stores.get(host)!.set(HELD_ROW, listed.length > 0 ? row : undefined);
    }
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

  *#read({ lane, step }: Queue): Steps {
    const input = this.#inputs.heldInputOf(step);
    for (const { data, next } of yield* lane.queue.read()) {
      const event = Object.assign(decodeHeld(data, this.#partition), { step, next });
      input.seenMs = Math.max(input.seenMs, event.timeMs);
      lane.push(event);
    }
  }
}
