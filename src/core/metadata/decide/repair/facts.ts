/** What a repair's decision knows beyond the image, and what it answers. */
import type { BrokerId } from "../../../model/ids.ts";
import type { StorageReport } from "../../reassignment-commands.ts";
import type { MetadataRecord } from "../../records.ts";

export interface RepairFacts {
  /** `auto.repair.after.ms` */
  readonly afterMs: number;
  readonly throttleBytesPerSecond: number;
  readonly wallMs: number;
  /** For how long the broker has been up, or down, without interruption. */
  readonly unchangedMs: (id: BrokerId) => number;
  /** The recent reports. */
  readonly storage: ReadonlyMap<BrokerId, StorageReport>;
}

/** Why a repair is needed and does not proceed. */
export interface RepairWait {
  readonly reason:
    | "delay"
    | "operator"
    | "cancelled"
    | "many-missing"
    | "missing-racks"
    | "measuring"
    | "disk-space"
    | "too-few-brokers"
    | "no-source";
  /** The cause and the next step. It names no topic, because its reader may not see them all. */
  readonly message: string;
}

export interface RepairDecision {
  readonly change?: { readonly records: readonly MetadataRecord[]; readonly why: string };
  readonly wait?: RepairWait | undefined;
  /** Whether the next decision needs storage reports. */
  readonly needsStorage?: boolean;
}
