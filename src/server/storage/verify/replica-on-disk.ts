/** A replica of a stopped broker, as the offline checks see it. */
import { type LeaderEpoch, type Offset, partitionKey } from "../../../core/model/ids.ts";
import { type Batch, lastOffset } from "../../../core/record/batch.ts";
import type { Ports } from "../../../ports/ports.ts";
import { type DurableMark, decodeMarks } from "../directory/durable-marks.ts";
import { parseDirectoryName } from "../directory/replica-names.ts";
import { ReplicaStates, type SegmentSwap } from "../directory/replica-states.ts";
import { JournalReader } from "../journal/replay.ts";
import type { ReplicaName } from "../log-api.ts";
import { PendingOperations } from "../pending-operations.ts";
import { segmentBase, segmentName } from "../segments/keys.ts";
import { CLEANED_SUFFIX } from "../segments/swap.ts";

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
  /** The leader epoch of the batch below the mark, or -1. */
  readonly markEpoch: LeaderEpoch;
  /** The log must reach this offset. The mark may be old or gone, so all other evidence counts too. */
  readonly durableEnd: Offset;
  /** A power loss cannot have damaged a batch. See `ReplicaHead`. */
  readonly syncsEveryWrite: boolean;
  readonly clean: boolean;
  /** The offset of a pending truncation. Batches at or above it are ignored. */
  readonly cutOffset: Offset;
  readonly defects: readonly Defect[];
}

interface Place {
  /** The data directory. Undefined if the replica is not inside one. */
  readonly root: string | undefined;
  readonly parent: string;
  readonly names: readonly string[];
  /** Adds the replicas that have a durable mark, but are not among `names`. */
  readonly withMissing?: boolean;
}

export async function describeReplicas(
  ports: VerifyPorts,
  { root, parent, names, withMissing = false }: Place,
): Promise<readonly ReplicaOnDisk[]> {
  const { files, codecs, stores, clock } = ports;
  const marksBytes = root === undefined ? undefined : await files.read(`${root}/marks`);
  const marks = marksBytes === undefined ? new Map() : decodeMarks(marksBytes, codecs.crc32c);
  const hasStates = root !== undefined && (await files.list(`${root}/broker`)).length > 0;
  const states = hasStates
    ? await ReplicaStates.open({
        stores,
        crc32c: codecs.crc32c,
        pending: new PendingOperations(clock),
        path: `${root}/broker`,
        createIfMissing: false,
      })
    : undefined;
  const journaled = new Map<string, Batch[]>();
  const reader = states && new JournalReader(ports, { states, marks: marks ?? new Map() });
  if (reader !== undefined) {
    for await (const { entries } of reader.read(`${root}/journal`)) {
      for (const { replica, batch } of entries) {
        if (!journaled.has(replica)) journaled.set(replica, []);
        journaled.get(replica)?.push(batch);
      }
    }
  }
  const evidence = { marks, states, reader, journaled };
  const found: ReplicaOnDisk[] = [];
  for (const directory of names) {
    const name = parseDirectoryName(directory);
    const path = `${parent}/${directory}`;
    if (name !== undefined) found.push(describe(evidence, name, path, await files.list(path)));
  }
  await states?.close();
  return withMissing ? [...found, ...describeMissing(evidence, parent, found)] : found;
}

/** What a data directory knows of its replicas, apart from their segments. */
interface Evidence {
  /** Undefined if they are damaged. */
  readonly marks: ReadonlyMap<string, DurableMark> | undefined;
  readonly states: Pick<ReplicaStates, "get"> | undefined;
  readonly reader: JournalReader | undefined;
  readonly journaled: ReadonlyMap<string, readonly Batch[]>;
}

function describeMissing(
  evidence: Evidence,
  parent: string,
  found: readonly ReplicaOnDisk[],
): ReplicaOnDisk[] {
  const keys = new Set(found.map(({ name }) => partitionKey(name.topicId, name.partition)));
  return [...(evidence.marks ?? [])]
    .filter(([key, { end }]) => end > 0 && !keys.has(key) && evidence.states?.get(key).head)
    .map(([key]): ReplicaOnDisk => {
      const at = key.lastIndexOf("-");
      const name = { topic: "", topicId: key.slice(0, at), partition: Number(key.slice(at + 1)) };
      const message = "the replica's directory is missing";
      const replica = describe(evidence, name, parent, []);
      return {
        ...replica,
        journaled: [],
        defects: [{ kind: "state", offset: replica.logStartOffset, message }],
      };
    });
}

function describe(
  { journaled, marks, reader, states }: Evidence,
  name: ReplicaName,
  path: string,
  fileNames: readonly string[],
): ReplicaOnDisk {
  const key = partitionKey(name.topicId, name.partition);
  const { damaged, head, highWatermark = 0, swap } = states?.get(key) ?? {};
  const mark = marks?.get(key) ?? { end: 0, epoch: -1 };
  const all = segmentsOnDisk(path, fileNames, swap);
  const logStartOffset = head?.logStartOffset ?? all[0]?.base ?? 0;
  // A crash during retention can leave any of the segments below the log start.
  const segments = all.filter((_, at) => (all[at + 1]?.base ?? Infinity) > logStartOffset);
  const defects: Defect[] = [];
  const stateDefect = (message: string): void => {
    defects.push({ kind: "state", offset: segments[0]?.base ?? 0, message });
  };
  if (damaged === true) stateDefect("the replica's stored state fails its CRC");
  if (marks === undefined) stateDefect("the durable marks fail their CRC");
  if (reader?.doubted.has(key) === true) {
    const message = "a damaged frame of the journal may have held the replica's last batches";
    defects.push({ kind: "lost-tail", offset: mark.end, message });
  }
  const last = journaled.get(key)?.at(-1);
  const reachedEnd = Math.max(
    mark.end,
    head?.cleanEnd ?? 0,
    // A segment is synced before the next one is created.
    segments.at(-1)?.base ?? 0,
    last === undefined ? 0 : lastOffset(last.header) + 1,
    reader?.unaccountedEnds.get(key) ?? 0,
  );
  const cutOffset = head?.cut?.offset ?? Number.POSITIVE_INFINITY;
  return {
    path,
    name: { ...name, topic: head?.topic ?? name.topic },
    segments,
    journaled: journaled.get(key) ?? [],
    logStartOffset,
    highWatermark,
    durableMark: mark.end,
    markEpoch: mark.epoch,
    durableEnd: Math.max(Math.min(reachedEnd, cutOffset), head?.cut?.keepsMark ? mark.end : 0),
    syncsEveryWrite: head?.syncsEveryWrite === true && head.cut === null,
    clean: typeof head?.cleanEnd === "number" && last === undefined,
    cutOffset,
    defects,
  };
}

/** Lists the segments as recovery would find them. During a swap, the cleaned segment counts. */
function segmentsOnDisk(
  path: string,
  names: readonly string[],
  swap: SegmentSwap | undefined,
): SegmentOnDisk[] {
  const cleaned = swap === undefined ? "" : segmentName(swap.base) + CLEANED_SUFFIX;
  const swapping = swap !== undefined && names.includes(cleaned);
  const segments: SegmentOnDisk[] = [];
  if (swapping) segments.push({ base: swap.base, path: `${path}/${cleaned}` });
  for (const name of names) {
    const base = segmentBase(name);
    if (base === undefined || (swapping && swap.replaced.includes(base))) continue;
    segments.push({ base, path: `${path}/${name}` });
  }
  return segments.sort((left, right) => left.base - right.base);
}
