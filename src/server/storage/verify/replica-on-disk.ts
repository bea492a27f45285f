/** A replica of a stopped broker, as the offline checks see it. */
import type { Offset } from "../../../core/model/ids.ts";
import type { Batch } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { ReplicaName } from "../log-api.ts";

/** The most that one read takes from a segment. */
export const CHUNK_ENTRIES_COUNT = 4_096;
export const CHUNK_BYTES = 1024 * 1024;

export type VerifyPorts = Pick<Ports, "stores" | "files" | "codecs" | "clock">;

/** A problem in a replica, with the offset where it was found. */
export interface Defect {
  readonly kind: "crc" | "hole" | "epoch" | "malformed" | "database" | "state" | "lost-tail";
  readonly offset: Offset;
  readonly message: string;
}

export interface SegmentOnDisk {
  readonly base: Offset;
  readonly path: string;
}

/** A replica's directory, with the state that its data directory stores for it. */
export interface ReplicaOnDisk {
  readonly path: string;
  readonly name: ReplicaName;
  readonly segments: readonly SegmentOnDisk[];
  /** Its batches in the directory's journal. Some of them may be in the segments too. */
  readonly journaled: readonly Batch[];
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly durableMark: Offset;
  readonly clean: boolean;
  /** The offset of a pending truncation. Batches at or above it are ignored. */
  readonly cutOffset: Offset;
  readonly defects: readonly Defect[];
}
