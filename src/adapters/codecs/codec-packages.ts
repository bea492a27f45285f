/**
 * The packages behind the codecs. Each loads on first use. A native binary is an optional dependency,
 * which an installation may lack, so each has a substitute in JavaScript.
 */
import type { Crc32c } from "../../ports/codecs.ts";
import { loadPackage } from "../system/load-package.ts";
import { createPortableCrc32c } from "./portable-crc32c.ts";
import { compressLz4, decompressLz4 } from "./portable-lz4.ts";
import { compressSnappy, decompressSnappy } from "./portable-snappy.ts";
import { canRunNativeCrc } from "./processor-support.ts";
import { ifSmall } from "./small-work.ts";

interface NativePackages {
  "@node-rs/crc32": typeof import("@node-rs/crc32");
  snappy: typeof import("snappy");
  "lz4-napi": typeof import("lz4-napi");
}

interface Codec {
  compress(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  /** `sizeBytes` is the most that the whole batch can hold, by its framing. */
  decompress(bytes: Uint8Array, sizeBytes: number): Uint8Array | Promise<Uint8Array>;
}

/** A native call has a fixed cost, because it pins its input and releases it in a later callback. */
const NATIVE_LEAST_BYTES = 512;

const loaded: Partial<NativePackages> = {};
const missing = new Set<string>();
let portableCrc32c: Crc32c | undefined;
let nativeCrc32c: Crc32c | undefined;

/** For raw blocks. */
export const snappy: Codec = {
  compress(bytes) {
    const codec = native("snappy");
    if (codec === undefined) return compressSnappy(bytes);
    return (
      ifSmall("compress", bytes.length, () => codec.compressSync(bytes)) ?? codec.compress(bytes)
    );
  },
  decompress(bytes, sizeBytes) {
    const codec = native("snappy");
    if (codec === undefined) return decompressSnappy(bytes);
    const options = { asBuffer: true };
    return (ifSmall("decompress", sizeBytes, () => codec.uncompressSync(bytes, options)) ??
      codec.uncompress(bytes, options)) as Uint8Array | Promise<Uint8Array>;
  },
};

/** For frames. */
export const lz4: Codec = {
  compress(bytes) {
    const codec = native("lz4-napi");
    if (codec === undefined) return compressLz4(bytes);
    const work = (): Uint8Array => codec.compressFrameSync(asBuffer(bytes));
    return ifSmall("compress", bytes.length, work) ?? codec.compressFrame(bytes);
  },
  decompress(bytes, sizeBytes) {
    const codec = native("lz4-napi");
    if (codec === undefined) return decompressLz4(bytes);
    const work = (): Uint8Array => codec.decompressFrameSync(asBuffer(bytes));
    return ifSmall("decompress", sizeBytes, work) ?? codec.decompressFrame(bytes);
  },
};

export const crc32c: Crc32c = (bytes, seed = 0) => {
  portableCrc32c ??= createPortableCrc32c();
  if (bytes.length < NATIVE_LEAST_BYTES) return portableCrc32c(bytes, seed);
  nativeCrc32c ??= native("@node-rs/crc32")?.crc32c ?? portableCrc32c;
  return nativeCrc32c(bytes, seed);
};

/** Loads all native packages, and names those that cannot be loaded. */
export function missingNativePackages(): string[] {
  return (["@node-rs/crc32", "snappy", "lz4-napi"] as const).filter((name) => !native(name));
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

function native<Name extends keyof NativePackages>(name: Name): NativePackages[Name] | undefined {
  if (name in loaded || missing.has(name)) return loaded[name];
  try {
    if (name !== "@node-rs/crc32" || canRunNativeCrc()) loaded[name] = loadPackage(name);
  } catch {
    missing.add(name);
  }
  return loaded[name];
}
