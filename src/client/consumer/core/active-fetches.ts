/** The fetches that are open at brokers, by handle, and the stops that still have to be sent. */
import { type BrokerId, NONE } from "../../../core/model/ids.ts";
import { type PartitionState, UNLIMITED } from "./partition-state.ts";

export class ActiveFetches {
  readonly #byHandle = new Map<number, PartitionState>();
  #stops = new Map<BrokerId, number[]>();
  #nextHandle = 1;

  /** Returns undefined for a fetch that has ended. */
  get(handle: number): PartitionState | undefined {
    return this.#byHandle.get(handle);
  }

  /** Returns the new fetch's handle. Handles are never reused, so late responses are recognised. */
  begin(state: PartitionState, source: BrokerId): number {
    const handle = this.#nextHandle++;
    this.#byHandle.set(handle, state);
    state.handle = handle;
    state.fetchedFrom = source;
    state.receivedBytes = 0;
    state.limitBytes = UNLIMITED;
    return handle;
  }

  /** Ends the partition's fetch, if it has one, and queues a stop for the broker. */
  stop(state: PartitionState): void {
    if (state.handle === 0) return;
    const stops = this.#stops.get(state.fetchedFrom);
    if (stops === undefined) this.#stops.set(state.fetchedFrom, [state.handle]);
    else stops.push(state.handle);
    this.onEnded(state);
  }

  /** The fetch has already ended at the broker, so no stop is needed. */
  onEnded(state: PartitionState): void {
    this.#byHandle.delete(state.handle);
    state.handle = 0;
    state.fetchedFrom = NONE;
  }

  /** Drops the stops for a broker whose stream has ended. */
  dropStops(brokerId: BrokerId): void {
    this.#stops.delete(brokerId);
  }

  takeStops(): ReadonlyMap<BrokerId, readonly number[]> {
    const stops = this.#stops;
    this.#stops = new Map();
    return stops;
  }
}
