/**
 * The replicas that a start found incomplete, until the controller knows of that start. The start repairs
 * what it can, which would hide the loss from `ottla cluster recover`. The file has one key on each line.
 */
import { text, utf8 } from "../../../core/base/bytes.ts";
import type { Files } from "../../../ports/files.ts";

const FILE = "unreported-losses";

export async function readLosses(files: Pick<Files, "read">, directory: string): Promise<string[]> {
  const bytes = await files.read(`${directory}/${FILE}`);
  return bytes === undefined ? [] : text(bytes).split("\n");
}

export async function addLosses(
  files: Files,
  directory: string,
  keys: readonly string[],
): Promise<void> {
  const all = new Set([...(await readLosses(files, directory)), ...keys]);
  await files.replace(`${directory}/${FILE}`, utf8([...all].join("\n")));
}

export function forgetLosses(files: Files, directory: string): Promise<void> {
  return files.remove(`${directory}/${FILE}`);
}
