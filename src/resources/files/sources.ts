/** Reads resource files, and the files that they name. */
import { readdirSync, readFileSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { buffer } from "node:stream/consumers";
import { onlyLine, savedText } from "../../core/base/saved-text.ts";
import { compareText } from "../../core/base/text.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { SECURITY_LIMITS } from "../../core/security/limits.ts";
import { refuseIfAny } from "../core/mistakes.ts";

export interface Source {
  /** As messages name it. */
  readonly name: string;
  readonly text: string;
  /** Where its relative paths start. Default: the working directory. */
  readonly directory?: string;
  /** False for generated text, whose line numbers would mislead. */
  readonly hasLines?: boolean;
}

/** A directory stands for the YAML and JSON files directly in it, and `-` for standard input. */
export async function readSources(paths: readonly string[]): Promise<Source[]> {
  const sources = new Map<string, Source>();
  const mistakes: string[] = [];
  for (const path of new Set(paths)) {
    try {
      if (path === "-")
        sources.set(path, { name: "stdin", text: decode(await buffer(process.stdin), "stdin") });
      else {
        for (const name of filesAt(path))
          sources.set(resolve(name), { name, text: readText(name), directory: dirname(name) });
      }
    } catch (thrown) {
      mistakes.push((thrown as Error).message);
    }
  }
  refuseIfAny("INVALID_ARGUMENT", mistakes);
  return [...sources.values()];
}

function filesAt(path: string): string[] {
  if (!statSync(path, { throwIfNoEntry: false })?.isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => /^[^.].*\.(?:ya?ml|json)$/i.test(name));
  if (names.length === 0) throw invalid(`${path} has no file that ends in .yaml, .yml or .json`);
  return names.sort(compareText).map((name) => join(path, name));
}

export function readText(path: string, name: string = path): string {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(path);
  } catch (thrown) {
    throw invalid(`${name} cannot be read: ${(thrown as Error).message.split(",")[0]}`);
  }
  return decode(bytes, name);
}

/** A name in another encoding would silently become a different name. */
function decode(bytes: Uint8Array, name: string): string {
  const text = savedText(bytes).replace(/\r+\n|\r/g, "\n");
  const at = Buffer.from(bytes).includes("\ufffd") ? -1 : text.indexOf("\ufffd");
  if (at < 0) return text;
  throw invalid(
    `${name}:${text.slice(0, at).split("\n").length}: this is not UTF-8; save the file as UTF-8`,
  );
}

/** Messages omit the path, in case the password itself was written in its place. */
export function readPassword(path = ""): string {
  const password = onlyLine(readText(path, "passwordFile"));
  const most = SECURITY_LIMITS.passwordCharacters;
  if (password && password.length <= most) return password;
  throw invalid(`passwordFile must have one line of 1 to ${most} characters`);
}

function invalid(message: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", message);
}
