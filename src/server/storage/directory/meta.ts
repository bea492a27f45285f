/** `meta.json`: the format version of a data directory, and the broker and cluster that own it. */
import { text, utf8 } from "../../../core/base/bytes.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import {
  type BrokerId,
  type ClusterId,
  type DirectoryId,
  uuidFrom,
} from "../../../core/model/ids.ts";
import {
  HIGHEST_METADATA_VERSION,
  newerReleaseError,
} from "../../../core/model/metadata-version.ts";
import type { Files } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";

/** A directory starts at this version, which then follows its cluster's `metadata.version`. */
export const LOWEST_FORMAT_VERSION = 1;

export interface DirectoryMeta {
  readonly version: number;
  readonly brokerId: BrokerId;
  readonly directoryId: DirectoryId;
  readonly clusterId: ClusterId | null;
}

/**
 * The highest format version of the directories; undefined if none of them belongs to a cluster.
 * Rejects with NEWER_RELEASE_REQUIRED if a newer release wrote one. Writes nothing.
 */
export async function storedFormatVersion(
  files: Pick<Files, "read">,
  paths: readonly string[],
): Promise<number | undefined> {
  let highest: number | undefined;
  for (const path of paths) {
    // Opening the directory reports a read error, and decides whether the broker can do without it.
    const content = await files.read(`${path}/meta.json`).catch(() => undefined);
    if (content === undefined) continue;
    checkFormatVersion(path, content);
    const meta = parseMeta(content);
    if (meta?.clusterId) highest = Math.max(highest ?? 0, meta.version);
  }
  return highest;
}

/** Reads the version alone, because a newer format may have other fields. */
function checkFormatVersion(path: string, content: Uint8Array): void {
  const { version } = parseJson(content);
  if (typeof version === "number" && version > HIGHEST_METADATA_VERSION) {
    throw newerReleaseError(`the data directory ${path}`, version);
  }
}

/** The id in the directory's `meta.json`; undefined if it has none. */
export async function directoryIdOf(ports: Ports, path: string): Promise<DirectoryId | undefined> {
  const content = await ports.files.read(`${path}/meta.json`);
  return content === undefined ? undefined : parseMeta(content)?.directoryId;
}

/**
 * Creates a directory for the metadata log alone, or checks that it is this broker's. It gets a
 * `meta.json` so that it can become an entry of `log.dirs` later.
 */
export async function claimMetadataDirectory(
  ports: Ports,
  path: string,
  brokerId: BrokerId,
): Promise<void> {
  await ports.files.makeDirectory(path);
  // A metadata log that was moved here has no `meta.json`.
  await readOrMakeMeta(ports, { path, brokerId }, ["logs", "broker"]);
}

/** `dataParts`: subdirectories that must be empty while there is no `meta.json`. */
export async function readOrMakeMeta(
  ports: Ports,
  options: { readonly path: string; readonly brokerId: BrokerId },
  dataParts: readonly string[] = ["logs", "broker", "raft"],
): Promise<DirectoryMeta> {
  const { path, brokerId } = options;
  const content = await ports.files.read(`${path}/meta.json`);
  if (content === undefined) {
    for (const part of dataParts) {
      if ((await ports.files.list(`${path}/${part}`)).length === 0) continue;
      throw new OttlaError("DIRECTORY_DAMAGED", `${path} holds ${part} but no meta.json`);
    }
    const directoryId = uuidFrom(ports.random.bytes(16));
    const meta = { version: LOWEST_FORMAT_VERSION, brokerId, directoryId, clusterId: null };
    await writeMeta(ports, path, meta);
    return meta;
  }
  checkFormatVersion(path, content);
  const meta = parseMeta(content);
  if (meta === undefined) {
    throw new OttlaError("DIRECTORY_DAMAGED", `${path}/meta.json is malformed`);
  }
  if (meta.brokerId !== brokerId) {
    throw new OttlaError(
      "DIRECTORY_FOREIGN",
      `${path} belongs to broker ${meta.brokerId}, this is broker ${brokerId}`,
      { field: "log.dirs" },
    );
  }
  return meta;
}

function parseMeta(content: Uint8Array): DirectoryMeta | undefined {
  const { version, brokerId, directoryId, clusterId } = parseJson(content);
  if (typeof version !== "number" || version < LOWEST_FORMAT_VERSION) return undefined;
  if (typeof brokerId !== "number") return undefined;
  if (typeof directoryId !== "string" || directoryId === "") return undefined;
  if (clusterId !== null && typeof clusterId !== "string") return undefined;
  return { version, brokerId, directoryId, clusterId };
}

function parseJson(content: Uint8Array): Partial<DirectoryMeta> {
  try {
    return (JSON.parse(text(content)) as Partial<DirectoryMeta> | null) ?? {};
  } catch {
    return {};
  }
}

export async function writeMeta(ports: Ports, path: string, meta: DirectoryMeta): Promise<void> {
  await ports.files.replace(`${path}/meta.json`, utf8(`${JSON.stringify(meta, undefined, 2)}\n`));
}
