/**
 * Runs the bundled command (deploy/bundle.mjs), and keeps what V8 compiles for the next start. Node's
 * own compile cache lacks the functions that are compiled on first call.
 */
import { Buffer } from "node:buffer";
import fs from "node:fs";
import { createRequire } from "node:module";
import { basename, dirname, join } from "node:path";
import { cachedDataVersionTag } from "node:v8";
import { Script } from "node:vm";
import { crc32 } from "node:zlib";

/** By then a start has called most of its functions. A broker may be killed, so exit is too late. */
const SAVE_AFTER_MS = 1_000;
const CHECKSUM_BYTES = 4;
const WRITABLE_BY_OTHERS = 0o022;

interface Part {
  readonly module: { exports: unknown };
  readonly script: Script;
  /** Stands for V8's version, its flags and the CPU's features when the part was compiled. */
  readonly tag: number;
  readonly cacheFile: string;
  /** Of the source and Node's binary. V8 checks only the source's length, and crashes on wrong code. */
  readonly sourceChecksum: number;
  isCached: boolean;
}

/** Runs a CommonJS file of the package at `root`, and the files beside it that it requires. */
export function loadParts(root: string, entry: string): void {
  const cacheDirectory = join(root, "node_modules", ".cache", "ottla");
  const binaryChecksum = checksumOfBinary();
  const usesCache = !process.env["NODE_DISABLE_COMPILE_CACHE"] && binaryChecksum !== undefined;
  const entryFile = join(root, entry);
  const directory = dirname(entryFile);
  const requirePackage = createRequire(entryFile);
  const parts = new Map<string, Part>();
  let timer: NodeJS.Timeout | undefined;
  const save = (): void => saveParts(root, [...parts.values()]);

  function requirePart(name: string): unknown {
    if (!name.startsWith("./")) return requirePackage(name);
    const known = parts.get(name);
    if (known !== undefined) return known.module.exports;
    const filename = join(directory, name);
    const source = fs.readFileSync(filename);
    const sourceChecksum = crc32(source, binaryChecksum);
    const tag = cachedDataVersionTag();
    const cacheFile = join(cacheDirectory, `${process.version}-${tag}`, basename(name));
    const cachedData = usesCache ? readCode(cacheFile, sourceChecksum) : undefined;
    const wrapped = `(function (exports, require, module, __filename, __dirname) {${source}\n})`;
    const script = new Script(wrapped, { filename, ...(cachedData && { cachedData }) });
    const isCached = script.cachedDataRejected === false;
    const module = { exports: {} };
    parts.set(name, { module, script, tag, cacheFile, sourceChecksum, isCached });
    if (usesCache && !isCached) {
      clearTimeout(timer);
      timer = setTimeout(save, SAVE_AFTER_MS).unref();
    }
    try {
      script.runInThisContext()(module.exports, requirePart, module, filename, directory);
    } catch (thrown) {
      parts.delete(name);
      throw thrown;
    }
    return module.exports;
  }

  if (usesCache) process.once("exit", save);
  requirePart(`./${basename(entry)}`);
}

/**
 * Compiled code points into the snapshot of the binary that made it. Two releases or builds of Node
 * can have the same V8 and different snapshots. Returns undefined if the binary cannot be found.
 */
function checksumOfBinary(): number | undefined {
  try {
    const { size, mtimeMs } = fs.statSync(process.execPath);
    return crc32([process.version, process.arch, process.execPath, size, mtimeMs].join());
  } catch {
    return undefined;
  }
}

/** Returns undefined if the file is missing, outdated or damaged, or another user could write it. */
function readCode(file: string, sourceChecksum: number): Buffer | undefined {
  let descriptor: number | undefined;
  try {
    descriptor = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    const { uid, mode } = fs.fstatSync(descriptor);
    const user = process.geteuid?.();
    // Windows has no such owners. There the cache has the permissions of the package around it.
    if (user !== undefined && ((uid !== user && uid !== 0) || mode & WRITABLE_BY_OTHERS)) return;
    const bytes = fs.readFileSync(descriptor);
    const code = bytes.subarray(CHECKSUM_BYTES);
    return bytes.readUInt32BE() === crc32(code, sourceChecksum) ? code : undefined;
  } catch {
    return undefined;
  } finally {
    if (descriptor !== undefined) fs.closeSync(descriptor);
  }
}

/** A new part calls more functions of the parts that were cached, so all are written again. */
function saveParts(root: string, loaded: readonly Part[]): void {
  // V8 labels code with the flags that it has now.
  const tag = cachedDataVersionTag();
  const parts = loaded.filter((part) => part.tag === tag);
  if (parts.every((part) => part.isCached)) return;
  for (const part of parts) part.isCached = true;
  try {
    // After `sudo ottla`, the package's owner must still be able to delete it.
    if (process.geteuid !== undefined && fs.statSync(root).uid !== process.geteuid()) return;
    for (const part of parts) writeCode(part);
  } catch {
    // The package is read-only or the disk is full. The next start compiles again.
  }
}

function writeCode({ cacheFile, script, sourceChecksum }: Part): void {
  fs.mkdirSync(dirname(cacheFile), { recursive: true, mode: 0o755 });
  const temporary = `${cacheFile}.${process.pid}`;
  try {
    const code = script.createCachedData();
    const checksum = Buffer.alloc(CHECKSUM_BYTES);
    checksum.writeUInt32BE(crc32(code, sourceChecksum));
    fs.writeFileSync(temporary, Buffer.concat([checksum, code]), { flag: "wx", mode: 0o644 });
    fs.renameSync(temporary, cacheFile);
  } finally {
    fs.rmSync(temporary, { force: true });
  }
}
