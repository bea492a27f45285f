/**
 * Which directory holds the metadata log. An existing log is used where it is, whatever the order of
 * `log.dirs` and whatever `metadata.log.dir` says: if every voter started an empty log elsewhere, the
 * cluster would be lost. A new log goes to `metadata.log.dir`, or else to the first of `log.dirs`.
 */

import { assert } from "../../../core/base/assert.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import type { Files } from "../../../ports/files.ts";
import type { Ports } from "../../../ports/ports.ts";
import { claimMetadataDirectory, directoryIdOf } from "../directory/meta.ts";
import { MARK_NAME, type RaftMark, readMark } from "./mark.ts";

export interface MarkedDirectory {
  readonly path: string;
  /** Undefined: no metadata log was ever opened there. */
  readonly mark: RaftMark | undefined;
}

const METADATA_LOG_DIR = "metadata.log.dir";

/** Call it once `log.dirs` are open. Creates `metadata.log.dir` if the log is to be there. */
export async function openRaftDirectory(
  ports: Ports,
  config: Pick<BrokerConfig, "logDirs" | "metadataLogDir" | "nodeId">,
): Promise<string> {
  const { logDirs, metadataLogDir, nodeId } = config;
  if (metadataLogDir === undefined) return await findRaftDirectory(ports.files, logDirs);
  try {
    const wanted = (await sameLogDir(ports, metadataLogDir, logDirs)) ?? metadataLogDir;
    const others = logDirs.filter((path) => path !== wanted);
    const found = await findRaftDirectory(ports.files, [wanted, ...others]);
    if (found !== wanted) {
      ports.logger.warn(`The metadata log stays where it is, outside ${METADATA_LOG_DIR}`, {
        directory: found,
        action: `To move it, stop the broker and move raft, raft-mark and snapshots from ${found} to ${wanted}.`,
      });
    } else if (!logDirs.includes(wanted)) await claimMetadataDirectory(ports, wanted, nodeId);
    return found;
  } catch (thrown) {
    if (!(thrown instanceof OttlaError)) throw thrown;
    const message = `${METADATA_LOG_DIR} is ${metadataLogDir}: ${thrown.message}`;
    throw new OttlaError(thrown.code, message, { cause: thrown, field: METADATA_LOG_DIR });
  }
}

/**
 * Finds the entry of `log.dirs` that is the same directory as `path`, even through a link or
 * another spelling.
 */
async function sameLogDir(
  ports: Ports,
  path: string,
  logDirs: readonly string[],
): Promise<string | undefined> {
  const id = await directoryIdOf(ports, path);
  if (id === undefined) return undefined;
  for (const logDir of logDirs) if ((await directoryIdOf(ports, logDir)) === id) return logDir;
  return undefined;
}

async function findRaftDirectory(files: Files, logDirs: readonly string[]): Promise<string> {
  const [only, ...others] = logDirs;
  if (only !== undefined && others.length === 0) return only;
  const directories: MarkedDirectory[] = [];
  for (const path of logDirs) directories.push({ path, mark: await markIn(files, path) });
  return chooseRaftDirectory(directories);
}

/** Throws INVALID_CONFIG if two entries hold a log that was in use: one of them is out of date. */
export function chooseRaftDirectory(directories: readonly MarkedDirectory[]): string {
  const marked = directories.filter(({ mark }) => mark !== undefined);
  // A log that was opened but never written holds no vote or entry, so it does not count.
  const [used, other] = marked.filter(({ mark }) => mark !== undefined && isUsed(mark));
  if (used !== undefined && other !== undefined) {
    throw new OttlaError(
      "INVALID_CONFIG",
      `the broker has two metadata logs, ${describe(used)} and ${describe(other)}: move raft, raft-mark and snapshots of the older one away`,
      { field: "log.dirs" },
    );
  }
  const chosen = used ?? marked[0] ?? directories[0];
  assert(chosen !== undefined, "log.dirs names at least one directory");
  return chosen.path;
}

function isUsed({ renewed, term, lastIndex }: RaftMark): boolean {
  return renewed || term > 0 || lastIndex > 0;
}

function describe({ path, mark }: MarkedDirectory): string {
  return `${path} (term ${mark?.term}, up to entry ${mark?.lastIndex})`;
}

/** Checks that the file exists first, because opening a mark creates it. */
export async function markIn(files: Files, path: string): Promise<RaftMark | undefined> {
  if (!(await files.list(path)).includes(MARK_NAME)) return undefined;
  const file = await files.openSlotFile(`${path}/${MARK_NAME}`);
  try {
    return readMark(file);
  } finally {
    await file.close();
  }
}
