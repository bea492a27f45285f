/** The metadata log of a stopped node: reads all of it, and replaces it with one snapshot. */
import { assert } from "../../core/base/assert.ts";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { imageToRecords, MetadataDelta } from "../../core/metadata/delta.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../core/metadata/image.ts";
import { decodeRecords, encodeRecords } from "../../core/metadata/record-codec.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Term } from "../../core/model/ids.ts";
import { decodeVoters } from "../../core/raft/membership.ts";
import type { RaftNode } from "../../core/raft/messages.ts";
import type { Files, SlotFile } from "../../ports/files.ts";
import type { Ports } from "../../ports/ports.ts";
import { chooseRaftDirectory, type MarkedDirectory, markIn } from "../storage/raft/directory.ts";
import { encodeMark, type RaftMark } from "../storage/raft/mark.ts";
import { RaftLog } from "../storage/raft/raft-log.ts";
import { SnapshotStore } from "../storage/raft/snapshot-store.ts";

export interface StoredMetadata {
  readonly directory: string;
  readonly self: RaftNode;
  /** After every entry. An entry that is not known to be committed may have been acknowledged. */
  readonly image: MetadataImage;
  readonly voters: readonly RaftNode[];
  /** The highest term that the node has seen. */
  readonly term: Term;
  /** The entries after the snapshot. */
  readonly entriesCount: number;
  readonly uncommittedCount: number;
  /** Entries that the node once stored and can no longer read. */
  readonly missingCount: number;
}

/** Rejects with DIRECTORY_DAMAGED if the node has no usable log. */
export async function readStoredMetadata(
  ports: Ports,
  config: BrokerConfig,
): Promise<StoredMetadata> {
  const candidates: MarkedDirectory[] = [];
  for (const path of directoriesOf(config)) {
    const mark = await markIn(ports.files, path);
    // One directory may be named twice, by different paths.
    const isKnown = candidates.some((other) => other.mark?.directoryId === mark?.directoryId);
    if (!isKnown) candidates.push({ path, mark });
  }
  const directory = chooseRaftDirectory(candidates);
  const mark = candidates.find(({ path }) => path === directory)?.mark;
  if (mark === undefined) throw await noMetadata(ports.files, directory);
  const { log, persisted, snapshot } = await RaftLog.open(
    { ...ports, files: withoutMarkedEnd(ports.files, mark) },
    { dataDirectory: directory, brokerId: config.nodeId, soleVoter: true },
  );
  await log.close();
  const delta = new MetadataDelta(EMPTY_IMAGE);
  if (snapshot !== undefined) delta.replayAll(decodeRecords(snapshot.bytes));
  let voters = snapshot?.head.voters ?? [];
  const entries = persisted.entries.filter(({ index }) => index > (snapshot?.head.index ?? 0));
  for (const { kind, payload } of entries) {
    if (kind === "data") delta.replayAll(decodeRecords(payload));
    else if (kind === "config") voters = decodeVoters(payload);
  }
  const last = entries.at(-1) ?? snapshot?.head ?? persisted.base;
  const image = delta.apply(last.index, last.term);
  if (image.clusterId === undefined) throw await noMetadata(ports.files, directory);
  const { commitIndex, term } = persisted.hardState;
  return {
    directory,
    self: { id: config.nodeId, directoryId: mark.directoryId },
    image,
    voters,
    term: Math.max(term, mark.term),
    entriesCount: entries.length,
    uncommittedCount: entries.filter(({ index }) => index > commitIndex).length,
    missingCount: Math.max(0, mark.lastIndex - last.index),
  };
}

/**
 * Makes `image` the node's metadata, and the node its only voter. One atomic write of a snapshot
 * decides that, because a log that ends below its snapshot is discarded. Returns the directory that
 * keeps the old log.
 */
export async function replaceStoredMetadata(
  ports: Ports,
  { directory, image: old, self }: StoredMetadata,
  image: MetadataImage,
): Promise<string> {
  assert(image.index > old.index && image.term > old.term, "a recovery supersedes the old log");
  assert(
    [...old.topics.keys()].every((id) => image.topics.has(id)),
    "a recovery drops no topic",
  );
  const { files } = ports;
  const backup = `${directory}/raft-before-recovery-${old.index}`;
  await files.makeDirectory(`${backup}/snapshots`);
  for (const name of await files.list(`${directory}/snapshots`)) {
    const content = await files.read(`${directory}/snapshots/${name}`);
    if (content !== undefined) await files.replace(`${backup}/snapshots/${name}`, content);
  }
  const { store } = await SnapshotStore.open(ports, `${directory}/snapshots`);
  const bytes = encodeRecords([...imageToRecords(image)]);
  const head = { index: image.index, term: image.term, voters: [self], sizeBytes: bytes.length };
  await store.save({ head, bytes });
  // If the old log is damaged, the broker would quarantine the new snapshot with it.
  if ((await files.list(directory)).includes("raft")) {
    await files.remove(`${backup}/raft`);
    await files.rename(`${directory}/raft`, `${backup}/raft`);
  }
  return backup;
}

/** Every directory that may hold the metadata log. */
export function directoriesOf({ logDirs, metadataLogDir }: BrokerConfig): readonly string[] {
  return [...new Set([...logDirs, metadataLogDir ?? []].flat())];
}

/**
 * A log that ends below its mark must not vote again, but it is the best metadata left. These files
 * show the log a mark that any log satisfies, and drop its changes to the mark.
 */
function withoutMarkedEnd(files: Files, mark: RaftMark): Files {
  const lowered = { ...mark, term: 0, votedFor: undefined, lastIndex: 0, lastTerm: undefined };
  const slot: SlotFile = {
    read: () => encodeMark(lowered),
    write: () => Promise.resolve(),
    close: () => Promise.resolve(),
  };
  return new Proxy(files, {
    get: (target, name: keyof Files) =>
      name === "openSlotFile" ? () => Promise.resolve(slot) : target[name]?.bind(target),
  });
}

async function noMetadata(files: Files, directory: string): Promise<OttlaError> {
  const aside = `${directory}/raft-quarantine`;
  const advice =
    (await files.list(aside)).length > 0
      ? `The broker found its log damaged and moved it to ${aside}. To recover from what is left of it, replace raft and snapshots in ${directory} with those`
      : "Run the command on a node that has its metadata log, with that node's settings, or restore raft, raft-mark and snapshots from a copy";
  return new OttlaError("DIRECTORY_DAMAGED", `${directory} holds no cluster metadata. ${advice}`, {
    field: "log.dirs",
  });
}
