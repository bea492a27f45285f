/** Commas separate the entries of `log.dirs`, so a path that has one is written as a `file:` URL. */
import { pathToFileURL } from "node:url";
import { directoryOfUrl } from "../adapters/disk/file-url.ts";

export function formatLogDirs(paths: readonly string[]): string {
  return paths
    .map((path) => (path.includes(",") ? pathToFileURL(path).href.replaceAll(",", "%2C") : path))
    .join();
}

/** Throws INVALID_CONFIG. */
export function pathOfLogDir(entry: string): string {
  return entry.startsWith("file://") ? directoryOfUrl(entry, "log.dirs") : entry;
}
