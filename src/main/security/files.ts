/** Reads and writes the files of a security directory. Only their owner may read them. */
import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { savedPem, savedText } from "../../adapters/system/saved-text.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { securityFiles } from "./layout.ts";
import type { Manifest } from "./settings.ts";

export type Texts = ReadonlyMap<string, string | Buffer>;

export function refusal(message: string, field = "--directory"): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", message, { field });
}

export function readText(path: string): string {
  return savedText(readBytes(path), { name: path, field: "--directory" });
}

export function readPem(path: string): string {
  return savedPem(readBytes(path), { name: path, field: "--directory" });
}

export function readBytes(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (thrown) {
    throw refusal(`cannot read ${path}: ${(thrown as NodeJS.ErrnoException).code}`);
  }
}

export function readPassword(directory: string): string {
  return readText(securityFiles(directory).password).replace(/\r?\n$/, "");
}

export function readManifest(directory: string): Manifest {
  const path = securityFiles(directory).manifest;
  if (!existsSync(path)) {
    throw refusal(`${path} does not exist; give the directory that ottla security init wrote`);
  }
  const text = readText(path);
  let fields: Record<string, unknown>;
  try {
    fields = { ...JSON.parse(text) };
  } catch {
    throw refusal(`${path} is not valid JSON`);
  }
  const isString = (value: unknown): boolean => typeof value === "string";
  const isStrings = (value: unknown): boolean => Array.isArray(value) && value.every(isString);
  const isIntegers = (value: unknown = []): boolean =>
    Array.isArray(value) && value.every(Number.isInteger);
  const checks: Record<keyof Manifest, (value: unknown) => boolean> = {
    clusterId: isString,
    hosts: isStrings,
    removedIds: isIntegers,
    portSteps: isIntegers,
    extraHosts: isStrings,
    racks: (value) => value === undefined || isStrings(value),
    processes: (value) => value === undefined || Number.isInteger(value),
    votersCount: Number.isInteger,
    voterIds: isIntegers,
    installDirectory: isString,
    portOffset: Number.isInteger,
  };
  for (const [name, isValid] of Object.entries(checks)) {
    if (!isValid(fields[name])) throw refusal(`${path} has no valid "${name}"`);
  }
  return fields as unknown as Manifest;
}

export function manifestText(directory: string, manifest: Manifest): readonly [string, string] {
  return [securityFiles(directory).manifest, `${JSON.stringify(manifest, undefined, 2)}\n`];
}

/** Writes all of the files or none. Refuses if one exists. */
export function createFiles(texts: Texts): void {
  const existing = [...texts.keys()].find((path) => existsSync(path));
  if (existing !== undefined) throw refusal(`${existing} already exists; nothing was written`);
  const written: string[] = [];
  try {
    for (const [path, text] of texts) {
      write(path, text, "wx");
      written.push(path);
    }
  } catch (thrown) {
    for (const path of written) rmSync(path, { force: true });
    throw thrown;
  }
}

/** A running broker never reads half of a file. */
export function replaceFiles(texts: Texts): void {
  const temporary = (path: string): string => `${path}.${process.pid}`;
  for (const [path, text] of texts) write(temporary(path), text, "w");
  for (const path of texts.keys()) renameSync(temporary(path), path);
}

function write(path: string, text: string | Buffer, flag: "w" | "wx"): void {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    writeFileSync(path, text, { mode: 0o600, flag, flush: true });
  } catch (thrown) {
    throw refusal(`cannot write ${path}: ${(thrown as NodeJS.ErrnoException).code}`);
  }
}
