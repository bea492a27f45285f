/**
 * The world's events, earliest first, and of one instant in the order in which they came.
 *
 * Not `core/base/heap.ts`, which would follow a pointer into each event that it compares: a run spent a
 * twentieth of its time so. Times and turns lie in arrays of numbers here, and what is due at once,
 * as every yield is, never enters the heap.
 */
export class EventQueue<Event> {
  /** A binary heap, an entry at the same index of each. */
  readonly #events: Event[] = [];
  readonly #times: number[] = [];
  readonly #turns: number[] = [];
  #turn = 0;
  /** Came at `#nowUs` for that instant, so behind whatever the heap has for it. */
  readonly #due: (Event | undefined)[] = [];
  #dueFrom = 0;
  #dueTo = 0;
  #nowUs = 0;

  /** When the first event is due; Infinity without one. */
  get firstUs(): number {
    if (this.#dueFrom < this.#dueTo) return this.#nowUs;
    return this.#times.length === 0 ? Number.POSITIVE_INFINITY : (this.#times[0] as number);
  }

  get first(): Event | undefined {
    return this.#isDueFirst() ? this.#due[this.#dueFrom] : this.#events[0];
  }

  /** `nowUs` never falls, and does not pass an event that is still here. */
  push(event: Event, nowUs: number, delayUs: number): void {
    if (delayUs === 0) {
      this.#nowUs = nowUs;
      this.#due[this.#dueTo++] = event;
      return;
    }
    const times = this.#times;
    const atUs = nowUs + delayUs;
    let index = times.length;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if ((times[parent] as number) <= atUs) break;
      this.#move(parent, index);
      index = parent;
    }
    this.#put(index, event, atUs, this.#turn++);
  }

  dropFirst(): void {
    if (!this.#isDueFirst()) {
      this.#dropTop();
      return;
    }
    this.#due[this.#dueFrom++] = undefined;
    if (this.#dueFrom < this.#dueTo) return;
    this.#dueFrom = 0;
    this.#dueTo = 0;
  }

  #isDueFirst(): boolean {
    if (this.#dueFrom === this.#dueTo) return false;
    return this.#times.length === 0 || (this.#times[0] as number) > this.#nowUs;
  }

  #dropTop(): void {
    const last = this.#times.length - 1;
    let index = 0;
    for (let child = 1; child < last; child = 2 * index + 1) {
      if (child + 1 < last && this.#isBefore(child + 1, child)) child++;
      if (!this.#isBefore(child, last)) break;
      this.#move(child, index);
      index = child;
    }
    if (last > 0) this.#move(last, index);
    this.#events.pop();
    this.#times.pop();
    this.#turns.pop();
  }

  #isBefore(left: number, right: number): boolean {
    const leftUs = this.#times[left] as number;
    const rightUs = this.#times[right] as number;
    if (leftUs !== rightUs) return leftUs < rightUs;
    return (this.#turns[left] as number) < (this.#turns[right] as number);
  }

  #move(from: number, to: number): void {
    const event = this.#events[from] as Event;
    this.#put(to, event, this.#times[from] as number, this.#turns[from] as number);
  }

  #put(index: number, event: Event, atUs: number, turn: number): void {
    this.#events[index] = event;
    this.#times[index] = atUs;
    this.#turns[index] = turn;
  }
}
