import type { ProducerEpoch, ProducerId } from "./ids.ts";

/** The end of a transaction in one partition. */
export interface Marker {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  /** False for an abort. */
  readonly committed: boolean;
  /** The leader epoch of the producer's partition of `__transaction_state`. */
  readonly coordinatorEpoch: number;
}
