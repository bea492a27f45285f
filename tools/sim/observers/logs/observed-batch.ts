/** A batch as the simulator observes it on a broker's disk. */
import type { LeaderEpoch, Offset, ProducerId } from "../../../../src/core/model/ids.ts";

/** A batch as the log cleaner left it. */
export interface CompactedBatch {
  readonly baseOffset: Offset;
  /** One past the last offset that it covers. */
  readonly endOffset: Offset;
  readonly leaderEpoch: LeaderEpoch;
  readonly crc: number;
  /** -1 once nobody's state rests on it. */
  readonly producerId: ProducerId;
  readonly recordsCount: number;
  readonly bytes: Uint8Array;
}

export interface ObservedBatch {
  readonly baseOffset: Offset;
  /** One past the last record. */
  readonly endOffset: Offset;
  readonly leaderEpoch: number;
  readonly crc: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  readonly recordsCount: number;
  readonly bytes: Uint8Array;
  /** Path of its store, or of its journal file if it is in no store. Only the observer changes it. */
  store: string;
  /** What the log cleaner has left of it there, and perhaps of its neighbours. As `store`. */
  compacted: CompactedBatch | undefined;
}
