/** Reads resource files, and the files that they name. */
import { closeSync, fstatSync, openSync, readdirSync, readSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { readUpTo } from "../../adapters/system/read-up-to.ts";
import { savedText } from "../../adapters/system/saved-text.ts";
import { onlyLine } from "../../core/base/only-line.ts";
import { compareText } from "../../core/base/text.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { SECURITY_LIMITS } from "../../core/security/limits.ts";
import { Mistakes, refuseIfAny } from "../core/mistakes.ts";
import { Budget, FILE_LIMITS } from "./budget.ts";

export interface Source {
  /** As messages name it. */
  readonly name: string;
  readonly text: string;
  /** Where its relative paths start. Default: the working directory. */
  readonly directory?: string;
  /** False for generated text, whose line numbers would mislead. */
  readonly hasLines?: boolean;
}

const CHUNK_BYTES = 65_536;

/** A directory stands for the YAML and JSON files directly in it, and `-` for standard input. */
export async function readSources(paths: readonly string[], budget: Budget): Promise<Source[]> {
  const sources = new Map<string, Source>();
  const mistakes: string[] = [];
  for (const path of new Set(paths)) {
    try {
      if (path === "-") sources.set(path, { name: "stdin", text: await readInput(budget) });
      else {
        for (const name of filesAt(path)) {
          if (sources.has(resolve(name))) continue;
          sources.set(resolve(name), {
            name,
            text: readText(name, budget),
            directory: dirname(name),
          });
        }
      }
    } catch (thrown) {
      if (thrown instanceof Mistakes) throw thrown;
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

async function readInput(budget: Budget): Promise<string> {
  const bytes = await readUpTo(process.stdin, FILE_LIMITS.bytes, "stdin");
  budget.spend("bytes", bytes.length, () => "stdin");
  return decode(bytes, "stdin");
}

/** A pipe tells no size, so it is charged while it is read. */
export function readText(path: string, budget: Budget, name: string = path): string {
  const chunks: Uint8Array[] = [];
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    const { size } = fstatSync(file);
    budget.spend("bytes", size, () => name);
    const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    for (let length = readSync(file, chunk); length > 0; length = readSync(file, chunk)) {
      if (size === 0) budget.spend("bytes", length, () => name);
      chunks.push(Buffer.from(chunk.subarray(0, length)));
    }
  } catch (thrown) {
    if (thrown instanceof Mistakes) throw thrown;
    throw invalid(`${name} cannot be read: ${(thrown as Error).message.split(",")[0]}`);
  } finally {
    if (file !== undefined) closeSync(file);
  }
  return decode(Buffer.concat(chunks), name);
}

function decode(bytes: Buffer, name: string): string {
  return savedText(bytes, { name }).replace(/\r+\n|\r/g, "\n");
}

/** Messages omit the path, in case the password itself was written in its place. */
export function readPassword(path = ""): string {
  const password = onlyLine(readText(path, new Budget(), "passwordFile"));
  const most = SECURITY_LIMITS.passwordCharacters;
  if (password && password.length <= most) return password;
  throw invalid(`passwordFile must have one line of 1 to ${most} characters`);
}

function invalid(message: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", message);
}
