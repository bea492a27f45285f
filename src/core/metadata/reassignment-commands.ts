/** The controller's requests for the reassignment job. */
import type { BrokerId, PartitionIndex } from "../model/ids.ts";
import type { DiskSpace } from "../placement/disk-room.ts";
import type { JobKind, JobState, ReassignmentJob } from "./reassignment-job.ts";

export interface NamedMove {
  readonly topic: string;
  readonly partition: PartitionIndex;
  readonly from: readonly BrokerId[];
  readonly to: readonly BrokerId[];
  readonly bytes: number;
}

export interface StartReassignment {
  /** Chosen by the client. A request with the current job's id is a retry, and changes nothing. */
  readonly id: string;
  readonly kind: JobKind;
  readonly brokerId: BrokerId | null;
  /** Decommissions every node of this machine. `brokerId` is one of them. */
  readonly machine?: string | undefined;
  readonly throttleBytesPerSecond: number | null;
  readonly maxMovesPerBroker: number;
  /** Accepts moves that leave a partition on fewer racks. Default false. */
  readonly allowFewerRacks?: boolean | undefined;
  readonly moves: readonly NamedMove[];
}

export interface JobDescription
  extends Omit<StartReassignment, "allowFewerRacks" | "machine" | "moves">,
    Pick<ReassignmentJob, "leaving"> {
  readonly state: JobState;
  readonly message: string;
  readonly startedMs: number;
  readonly elapsedMs: number;
  readonly movesTotal: number;
  readonly movesDone: number;
  readonly movesSkipped: number;
  readonly bytesTotal: number;
  readonly bytesDone: number;
  /** The bytes of the waiting moves, and all bytes of those in progress. */
  readonly bytesLeft: number;
  readonly moving: readonly NamedMove[];
}

export interface JobReply {
  /** Null if the cluster has never had a job. */
  readonly job: JobDescription | null;
}

/** A broker's disk space and replica sizes, which the controller needs to plan a repair. */
export interface StorageReport {
  readonly brokerId: BrokerId;
  readonly directories: readonly (DiskSpace & {
    readonly replicas: readonly {
      readonly topic: string;
      readonly partition: PartitionIndex;
      readonly sizeBytes: number;
    }[];
  })[];
}

export interface ReassignmentRequests {
  readonly "start-reassignment": { readonly request: StartReassignment; readonly reply: JobReply };
  readonly "describe-reassignment": {
    readonly request: Record<string, never>;
    readonly reply: JobReply;
  };
  readonly "throttle-reassignment": {
    readonly request: { readonly throttleBytesPerSecond: number | null };
    readonly reply: JobReply;
  };
  readonly "cancel-reassignment": {
    readonly request: Record<string, never>;
    readonly reply: JobReply;
  };
}
