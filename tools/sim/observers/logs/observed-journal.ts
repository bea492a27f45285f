/** The batches in a machine's journal that a restart would count as part of their logs. */
import { text } from "../../../../src/core/base/bytes.ts";
import { type Offset, partitionKey } from "../../../../src/core/model/ids.ts";
import { type Batch, lastOffset } from "../../../../src/core/record/batch.ts";
import { decodeChecked } from "../../../../src/server/storage/directory/checked-value.ts";
import { parseDirectoryName } from "../../../../src/server/storage/directory/replica-names.ts";
import type { ReplicaHead } from "../../../../src/server/storage/directory/replica-states.ts";
import { parseFileName } from "../../../../src/server/storage/journal/file-names.ts";
import { decodeFrames } from "../../../../src/server/storage/journal/frames.ts";
import { LOG_DIR } from "../../../../src/simulation/cluster/broker-settings.ts";
import type { SimDisk } from "../../../../src/simulation/world/disk/sim-disk.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import type { ObservedBatch } from "./observed-batch.ts";

export const JOURNAL_PATH = `${LOG_DIR}/journal`;
export const STATES_PATH = `${LOG_DIR}/broker`;
const HEAD_KEY = /^s\/([^/]+)\/head$/;

export interface ObservedEntry {
  readonly replica: string;
  readonly batch: Batch;
  readonly path: string;
  /** The batch's position in its file. */
  readonly at: number;
}

export function isInJournalOnly({ store }: ObservedBatch): boolean {
  return store.startsWith(JOURNAL_PATH);
}

export class ObservedJournal {
  readonly #disk: SimDisk;
  readonly #heads = new Map<string, ReplicaHead>();
  /** By replica, then by the batch's end. */
  readonly #entries = new Map<string, Map<Offset, ObservedEntry>>();

  constructor(disk: SimDisk) {
    this.#disk = disk;
  }

  find(replica: string, batch: ObservedBatch): ObservedEntry | undefined {
    const { endOffset, crc, leaderEpoch } = batch.compacted ?? batch;
    const entry = this.#entries.get(replica)?.get(endOffset);
    const header = entry?.batch.header;
    return header?.crc === crc && header.leaderEpoch === leaderEpoch ? entry : undefined;
  }

  /** Whether the journal would hold the batch after a power loss. */
  hasSynced(replica: string, batch: ObservedBatch): boolean {
    const entry = this.find(replica, batch);
    const file = entry === undefined ? undefined : this.#disk.node(entry.path);
    if (entry === undefined || file?.type !== "file") return false;
    return entry.at < (file.syncedBytes ?? Number.POSITIVE_INFINITY);
  }

  /** Follows a change of the stored states. Returns the replica whose entries it voids, if any. */
  stateChanged(key: Uint8Array, value: Uint8Array | undefined): string | undefined {
    const replica = HEAD_KEY.exec(text(key))?.[1];
    if (replica === undefined) return undefined;
    const before = this.#idOf(replica);
    const head = value && (decodeChecked(value, crc32c) as ReplicaHead | undefined);
    if (head === undefined) this.#heads.delete(replica);
    else this.#heads.set(replica, head);
    if (this.#idOf(replica) === before) return undefined;
    this.#entries.delete(replica);
    return replica;
  }

  /** Reads a file from `fromBytes` on, and returns its entries that count. */
  grew(path: string, fromBytes: number): readonly ObservedEntry[] {
    const file = this.#disk.node(path);
    if (file?.type !== "file") return [];
    const added = file.content.slice(fromBytes);
    const found: ObservedEntry[] = [];
    const { entries } = decodeFrames(added, crc32c, parseFileName(path)?.generation);
    for (const { replica, journalId, batch } of entries) {
      const end = lastOffset(batch.header) + 1;
      const start = this.#heads.get(replica)?.logStartOffset ?? 0;
      if (journalId !== this.#idOf(replica) || end <= start) continue;
      const entry = { replica, batch, path, at: fromBytes + batch.bytes.byteOffset };
      const ofReplica = this.#entries.get(replica) ?? new Map<Offset, ObservedEntry>();
      this.#entries.set(replica, ofReplica.set(end, entry));
      found.push(entry);
    }
    return found;
  }

  removed(path: string): void {
    for (const ofReplica of this.#entries.values()) {
      for (const [end, entry] of ofReplica) if (entry.path === path) ofReplica.delete(end);
    }
  }

  /** Reads every file again, and returns the entries that count, oldest first. */
  reread(): readonly ObservedEntry[] {
    const disk = this.#disk;
    this.#entries.clear();
    const present = new Set<string>();
    for (const name of disk.list(`${LOG_DIR}/logs`)) {
      const replica = parseDirectoryName(name);
      if (replica !== undefined) present.add(partitionKey(replica.topicId, replica.partition));
    }
    const found = disk
      .list(JOURNAL_PATH)
      .flatMap((name) => this.grew(`${JOURNAL_PATH}/${name}`, 0));
    for (const replica of [...this.#entries.keys()]) {
      if (!present.has(replica)) this.#entries.delete(replica);
    }
    return found.filter(({ replica }) => present.has(replica));
  }

  #idOf(replica: string): number | undefined {
    const head = this.#heads.get(replica);
    return head?.cut === null ? head.journalId : undefined;
  }
}
