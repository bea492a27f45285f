/**
 * Offline checks of a stopped broker's data: every batch of every replica, and whether two replicas
 * agree. The checks write nothing, although LevelDB may turn its write-ahead log into a table on
 * opening. No broker may be running on the directory; `files.lock` enforces that.
 */
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import {
  type Offset,
  type PartitionIndex,
  partitionKey,
  type TopicId,
} from "../../../core/model/ids.ts";
import { type Batch, hasValidCrc, lastOffset } from "../../../core/record/batch.ts";
import { type EpochStart, LeaderEpochs } from "../../../core/replica/leader-epochs.ts";
import type { Entry } from "../../../ports/key-value-store.ts";
import { parseDirectoryName } from "../directory/replica-names.ts";
import type { ReplicaName } from "../log-api.ts";
import { isDamagedRun, readStoredBatches } from "../segments/entries.ts";
import { isBatchKey, keyOffset } from "../segments/keys.ts";
import { compareTwo, type ReplicaComparison } from "./compare-replicas.ts";
import {
  CHUNK_BYTES,
  CHUNK_ENTRIES_COUNT,
  type Defect,
  describeReplicas,
  type ReplicaOnDisk,
  type VerifyPorts,
} from "./replica-on-disk.ts";

export type { Defect, ReplicaComparison, VerifyPorts };

export interface ReplicaFindings {
  readonly path: string;
  readonly topic: string;
  readonly topicId: TopicId;
  readonly partition: PartitionIndex;
  readonly segmentsCount: number;
  readonly batchesCount: number;
  readonly recordsCount: number;
  readonly sizeBytes: number;
  readonly logStartOffset: Offset;
  readonly logEndOffset: Offset;
  /** The last saved high watermark. */
  readonly highWatermark: Offset;
  /** The offset that the broker knew to be fsynced when it last wrote its marks. */
  readonly durableMark: Offset;
  /** The log was closed cleanly and not written since. */
  readonly clean: boolean;
  readonly epochs: readonly EpochStart[];
  readonly defects: readonly Defect[];
}

export interface DirectoryComparison {
  readonly compared: readonly ReplicaComparison[];
  readonly onlyInFirst: readonly ReplicaName[];
  readonly onlyInSecond: readonly ReplicaName[];
}

/** The most defects that are listed for one replica. One damaged table can hold thousands. */
const DEFECTS_COUNT_MAX = 100;

/**
 * Checks every replica under `path`, which is a data directory or one replica's directory. Rejects
 * with INVALID_ARGUMENT if it is neither, DIRECTORY_LOCKED if a broker uses it, or
 * DIRECTORY_DAMAGED if the replica states cannot be opened.
 */
export async function* verifyDirectory(
  ports: VerifyPorts,
  path: string,
): AsyncGenerator<ReplicaFindings, void, undefined> {
  const { replicas, release } = await openDirectory(ports, path, { withMissing: true });
  try {
    for (const replica of replicas) yield await verifyReplica(ports, replica);
  } finally {
    await release();
  }
}

/**
 * Describes the first defect of each replica that has lost durable records, by partition key.
 * The caller holds the data directory's lock.
 */
export async function findDamage(
  ports: VerifyPorts,
  root: string,
): Promise<ReadonlyMap<string, string>> {
  const parent = `${root}/logs`;
  const names = await ports.files.list(parent);
  const damage = new Map<string, string>();
  for (const replica of await describeReplicas(ports, { root, parent, names })) {
    const { defects, partition, topicId } = await verifyReplica(ports, replica);
    const defect = defects.find((each) => !mayBeTorn(each, replica));
    if (defect !== undefined) damage.set(partitionKey(topicId, partition), defect.message);
  }
  return damage;
}

/** Whether an interrupted write explains the defect. The broker truncates such a log at its start. */
function mayBeTorn({ kind, offset }: Defect, replica: ReplicaOnDisk): boolean {
  if (["database", "state", "lost-tail"].includes(kind) || offset < replica.durableEnd)
    return false;
  return !(replica.syncsEveryWrite && (kind === "crc" || kind === "malformed"));
}

/**
 * Compares two data directories, or two replicas' directories, batch by batch: from the larger log
 * start up to the smaller log end. Rejects as `verifyDirectory`.
 */
export async function compareReplicas(
  ports: VerifyPorts,
  first: string,
  second: string,
): Promise<DirectoryComparison> {
  const left = await openDirectory(ports, first);
  try {
    const right = await openDirectory(ports, second);
    try {
      return await compareAll(ports, left.replicas, right.replicas);
    } finally {
      await right.release();
    }
  } finally {
    await left.release();
  }
}

async function compareAll(
  ports: VerifyPorts,
  left: readonly ReplicaOnDisk[],
  right: readonly ReplicaOnDisk[],
): Promise<DirectoryComparison> {
  const compared: ReplicaComparison[] = [];
  const twins = new Map(right.map((replica) => [keyOf(replica.name), replica]));
  const onlyInFirst: ReplicaName[] = [];
  for (const replica of left) {
    const twin = twins.get(keyOf(replica.name));
    if (twin === undefined) onlyInFirst.push(replica.name);
    else compared.push(await compareTwo(ports, replica, twin));
    twins.delete(keyOf(replica.name));
  }
  return { compared, onlyInFirst, onlyInSecond: [...twins.values()].map(({ name }) => name) };
}

function keyOf({ topicId, partition }: ReplicaName): string {
  return `${topicId}-${partition}`;
}

async function openDirectory(
  ports: VerifyPorts,
  path: string,
  { withMissing = false }: { readonly withMissing?: boolean } = {},
): Promise<{ readonly replicas: readonly ReplicaOnDisk[]; release(): Promise<void> }> {
  const { files } = ports;
  const trimmed = path.replace(/\/+$/, "");
  const own = parseDirectoryName(trimmed.slice(trimmed.lastIndexOf("/") + 1));
  const isData = (await files.read(`${trimmed}/meta.json`)) !== undefined;
  if (!isData && own === undefined) {
    throw new OttlaError(
      "INVALID_ARGUMENT",
      `${path} is neither a data directory (with meta.json) nor that of a replica (<topic>-<partition>.<topicId>)`,
    );
  }
  // A replica's directory is in <data>/logs.
  const root = isData ? trimmed : trimmed.split("/").slice(0, -2).join("/");
  const known = (await files.read(`${root}/meta.json`)) !== undefined;
  const lock = known ? await files.lock(root) : undefined;
  try {
    const names = isData
      ? await files.list(`${root}/logs`)
      : [trimmed.slice(trimmed.lastIndexOf("/") + 1)];
    const parent = isData ? `${root}/logs` : trimmed.slice(0, trimmed.lastIndexOf("/"));
    const replicas = await describeReplicas(ports, {
      root: known ? root : undefined,
      parent,
      names,
      withMissing: withMissing && isData,
    });
    return { replicas, release: async () => lock?.release() };
  } catch (error) {
    await lock?.release();
    throw error;
  }
}

async function verifyReplica(ports: VerifyPorts, replica: ReplicaOnDisk): Promise<ReplicaFindings> {
  const check = new ReplicaCheck(ports, replica);
  return check.run();
}

class ReplicaCheck {
  readonly #ports: VerifyPorts;
  readonly #replica: ReplicaOnDisk;
  readonly #defects: Defect[];
  readonly #epochs = new LeaderEpochs();
  #expected: Offset;
  #batchesCount = 0;
  #recordsCount = 0;
  #sizeBytes = 0;

  constructor(ports: VerifyPorts, replica: ReplicaOnDisk) {
    this.#ports = ports;
    this.#replica = replica;
    this.#defects = [...replica.defects];
    this.#expected = Math.min(
      replica.segments[0]?.base ?? replica.logStartOffset,
      replica.logStartOffset,
    );
  }

  async run(): Promise<ReplicaFindings> {
    const { path, name, segments, durableEnd, durableMark, logStartOffset } = this.#replica;
    for (const segment of segments) {
      const { base } = segment;
      if (base > this.#expected) {
        this.#defect("hole", `offsets ${this.#expected} to ${base - 1} are missing`);
        this.#expected = base;
      }
      try {
        await this.#segment(segment.path);
      } catch (error) {
        const { code, message } = toOttlaError(error);
        // A crash may interrupt the creation of a database, which ends with the file CURRENT.
        const isUnfinished =
          segment === segments.at(-1) &&
          code !== "DIRECTORY_DAMAGED" &&
          (await this.#ports.files.list(segment.path).then(
            (names) => !names.includes("CURRENT"),
            () => false,
          ));
        if (!isUnfinished) this.#defect("database", message);
      }
    }
    // The last segment may be left over from retention too.
    this.#expected = Math.max(this.#expected, logStartOffset);
    const { cleanedOffset, journaled } = this.#replica;
    for (const batch of this.#expected < cleanedOffset ? [] : journaled) {
      if (lastOffset(batch.header) >= this.#expected) this.#batch(batch);
    }
    if (this.#expected < durableEnd) {
      const message = `the log ends at ${this.#expected}, but was durable up to ${durableEnd}`;
      this.#defect("lost-tail", message);
    }
    return {
      path,
      topic: name.topic,
      topicId: name.topicId,
      partition: name.partition,
      segmentsCount: segments.length,
      batchesCount: this.#batchesCount,
      recordsCount: this.#recordsCount,
      sizeBytes: this.#sizeBytes,
      logStartOffset,
      logEndOffset: this.#expected,
      highWatermark: this.#replica.highWatermark,
      durableMark,
      clean: this.#replica.clean,
      epochs: this.#epochs.starts,
      defects: this.#defects,
    };
  }

  async #segment(path: string): Promise<void> {
    const store = await this.#ports.stores.open(path, { createIfMissing: false });
    try {
      const iterator = store.iterate({});
      try {
        for (;;) {
          const entries = await iterator.next(CHUNK_ENTRIES_COUNT, CHUNK_BYTES);
          if (entries.length === 0) break;
          for (const entry of entries) if (isBatchKey(entry.key)) this.#entry(entry);
        }
      } finally {
        await iterator.close();
      }
      const { segments, syncsEveryWrite } = this.#replica;
      if (store.hasLostWrites === true && syncsEveryWrite && path === segments.at(-1)?.path)
        this.#defect("lost-tail", "the last segment has lost writes that were synced");
    } finally {
      await store.close();
    }
  }

  #entry(entry: Entry): void {
    let batches: readonly Batch[];
    try {
      batches = readStoredBatches(entry);
    } catch (error) {
      this.#defect("malformed", toOttlaError(error).message);
      return;
    }
    const { crc32c } = this.#ports.codecs;
    if (isDamagedRun(entry, crc32c) && batches.every((batch) => hasValidCrc(batch, crc32c))) {
      this.#defect("crc", `the run of batches up to offset ${keyOffset(entry.key)} fails its CRC`);
    }
    for (const batch of batches) this.#batch(batch);
  }

  #batch(batch: Batch): void {
    const { header } = batch;
    if (!hasValidCrc(batch, this.#ports.codecs.crc32c)) {
      this.#defect("crc", `the batch up to offset ${lastOffset(header)} fails its CRC`);
    }
    if (lastOffset(header) >= this.#replica.cutOffset) return;
    if (header.baseOffset !== this.#expected) {
      this.#defect(
        "hole",
        `offset ${this.#expected} is missing, a batch starts at ${header.baseOffset}`,
      );
    }
    if (header.leaderEpoch < this.#epochs.latest) {
      this.#defect(
        "epoch",
        `leader epoch ${header.leaderEpoch} at offset ${header.baseOffset} follows ${this.#epochs.latest}`,
      );
    } else if (header.baseOffset >= this.#expected) {
      this.#epochs.assign(header.leaderEpoch, header.baseOffset);
    }
    // The CRC does not cover the epoch, and no later batch may exist to contradict it.
    const { durableMark, markEpoch } = this.#replica;
    const isMarked = markEpoch >= 0 && lastOffset(header) === durableMark - 1;
    if (isMarked && header.leaderEpoch !== markEpoch) {
      const message = `offset ${durableMark - 1} has leader epoch ${header.leaderEpoch}, but the durable mark has ${markEpoch}`;
      this.#defect("epoch", message);
    }
    this.#expected = lastOffset(header) + 1;
    this.#batchesCount++;
    this.#recordsCount += header.recordsCount;
    this.#sizeBytes += batch.bytes.length;
  }

  #defect(kind: Defect["kind"], message: string): void {
    if (this.#defects.length >= DEFECTS_COUNT_MAX) return;
    this.#defects.push({ kind, offset: this.#expected, message });
  }
}
