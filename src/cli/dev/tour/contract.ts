/** The responses of `/api/v1/tour`, which only `ottla dev` serves. The console imports the types. */

export interface Failover {
  readonly partition: number;
  readonly killed: { readonly broker: number; readonly pid: number; readonly leaderEpoch: number };
  readonly elected: { readonly broker: number; readonly leaderEpoch: number };
  /** When each record was acknowledged, relative to the kill. */
  readonly acknowledgedAtMs: readonly number[];
  /** The longest time between two acknowledgements. */
  readonly gapMs: number;
  /** Acknowledged records that were read back at the offset of their acknowledgement. */
  readonly foundCount: number;
  readonly missingCount: number;
  readonly duplicatesCount: number;
}

export interface TourState {
  readonly topic: string;
  readonly group: string;
  readonly brokers: readonly { readonly id: number; readonly pid: number | null }[];
  readonly consumersCount: number;
  readonly consumersMax: number;
  /** The result of the latest kill. */
  readonly failover: Failover | null;
}
