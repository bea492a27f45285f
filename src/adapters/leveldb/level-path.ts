/**
 * On Windows, Node reaches any path through the prefix `\\?\`. LevelDB cannot use that prefix,
 * because it joins names with "/". It gets a short link to a directory that it could not reach.
 */
import { rmSync } from "node:fs";
import { symlink, unlink } from "node:fs/promises";
import { join, resolve } from "node:path";
import { makeTemporaryDirectory } from "../disk/temporary-directory.ts";

/** MAX_PATH, less the terminating null and LevelDB's longest file name. */
export const WINDOWS_PATH_CHARACTERS = 259 - "/MANIFEST-0000000".length;

export interface LevelPath {
  readonly location: string;
  /** Call it once the database is closed. Never rejects. */
  release(): Promise<void>;
}

let links: Promise<string> | undefined;
let linksCount = 0;

export async function levelPath(
  path: string,
  platform: string = process.platform,
): Promise<LevelPath> {
  const direct = { location: path, release: async () => undefined };
  if (platform !== "win32" || isReachable(resolve(path))) return direct;
  try {
    links ??= makeLinksDirectory();
    const location = join(await links, String(linksCount++));
    // Unlike a symbolic link, a junction needs no privilege.
    await symlink(resolve(path), location, "junction");
    return { location, release: () => unlink(location).catch(() => undefined) };
  } catch {
    // The system may allow long paths. If it does not, LevelDB reports the path.
    return direct;
  }
}

/** Without the prefix, Windows drops a name's last dot or space, and takes some names for devices. */
function isReachable(path: string): boolean {
  const special = /[. ]$|^(con|prn|aux|nul|com\d|lpt\d)(\.|$)/i;
  if (path.length > WINDOWS_PATH_CHARACTERS) return false;
  return !path.split(/[\\/]/).some((name) => special.test(name));
}

async function makeLinksDirectory(): Promise<string> {
  const directory = await makeTemporaryDirectory();
  process.once("exit", () => {
    try {
      rmSync(directory, { recursive: true });
    } catch {
      // The next process removes it.
    }
  });
  return directory;
}
