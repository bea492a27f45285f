/** The dependencies of one replica's log. */

import type { ProducerId } from "../../../core/model/ids.ts";
import type { HoldMoment } from "../../../core/queue/holds.ts";
import type { ProducerBudget } from "../../../core/replica/producer-budget.ts";
import type { Ports } from "../../../ports/ports.ts";
import type { Semaphore } from "../../concurrency/semaphore.ts";
import type { DiskReserve } from "../directory/disk-reserve.ts";
import type { DurableMarks } from "../directory/durable-marks.ts";
import type { ReplicaStates } from "../directory/replica-states.ts";
import type { Journal } from "../journal/journal.ts";
import type { ReplicaName } from "../log-api.ts";
import type { PendingOperations } from "../pending-operations.ts";
import type { StorePool } from "../segments/store-pool.ts";
import type { CheckedBatches } from "./read/checked-batches.ts";
import type { ReadAhead } from "./read/read-ahead.ts";
import type { SegmentIndexes } from "./read/segment-indexes.ts";
import type { TailBudget } from "./read/tail-cache.ts";
import type { TimeIndexes } from "./read/time-index.ts";

export type LogPorts = Pick<
  Ports,
  | "clock"
  | "timers"
  | "files"
  | "codecs"
  | "cleaners"
  | "logger"
  | "meter"
  | "fatal"
  | "memory"
  | "turns"
>;

/** The parts of a log directory that a replica's log uses. */
export interface LogDirectory {
  readonly path: string;
  readonly states: ReplicaStates;
  readonly marks: DurableMarks;
  readonly journal: Journal;
  /** Limits the appends that go to their segment because the journal is full. */
  readonly overflowWrites: Semaphore;
  /** One of the logs is moving its journaled batches to its segment in the background. */
  isStoringJournal: boolean;
  /** Free space is below the reserve: nothing may be appended. */
  readonly full: boolean;
  /** It is full because it has too few free inodes. */
  readonly lacksInodes?: boolean;
  /** How many bytes the log cleaner may write, as of the last measurement. */
  readonly draftBytes: number;
  /** The version in `meta.json`. */
  readonly formatVersion: number;
  /** Durably raises the version in `meta.json`, so that older releases refuse the directory. */
  raiseFormat(version: number): Promise<void>;
  /** Counts written bytes. Free space is measured again after enough of them. */
  noteWritten(bytes: number): void;
}

export interface LogContext {
  readonly ports: LogPorts;
  readonly pool: StorePool;
  readonly producerBudget: ProducerBudget;
  readonly pending: PendingOperations;
  readonly directory: LogDirectory;
  readonly reserve: Pick<DiskReserve, "makeRoom">;
  readonly replica: ReplicaName;
  /** `<topicId>-<partition>`: the replica's key in states and marks. */
  readonly key: string;
  /** The replica's own directory. */
  readonly path: string;
  /** For the head of a log that has none yet. See `ProducerStates.inherit`. */
  readonly inheritedProducersBelow?: ProducerId | undefined;
}

/** The resources that all logs of a broker share. */
export interface SharedResources {
  readonly tailBudget: TailBudget;
  readonly producerBudget: ProducerBudget;
  readonly readAhead: ReadAhead;
  readonly indexes: SegmentIndexes;
  readonly checked: CheckedBatches;
  readonly timeIndexes: TimeIndexes;
  /** Called when a log is configured for compaction. */
  readonly onCompacted: () => void;
  /** Called with the size of each batch that is appended. */
  readonly onAppended: (bytes: number, isCompacted: boolean) => void;
  readonly jobHoldMs: (replica: ReplicaName, endOffset: number, moment: HoldMoment) => number;
}
