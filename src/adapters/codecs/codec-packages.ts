/** The packages behind the codecs. Each loads on first use, so the SDK also runs where they are missing. */
import type { Compression } from "../../core/model/compression.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Crc32c } from "../../ports/codecs.ts";
import { loadPackage } from "../system/load-package.ts";
import { createPortableCrc32c } from "./portable-crc32c.ts";
import { canRunNativeCrc } from "./processor-support.ts";

export const snappyPackage = onFirstUse<typeof import("snappy")>("snappy", "snappy");
export const lz4Package = onFirstUse<typeof import("lz4-napi")>("lz4", "lz4-napi");
export const zstdPackage = onFirstUse<typeof import("@bokuweb/zstd-wasm")>(
  "zstd",
  "@bokuweb/zstd-wasm",
);

/** A native call has a fixed cost, because it pins its input and releases it in a later callback. */
const NATIVE_LEAST_BYTES = 512;

let chosenCrc32c: Crc32c | undefined;

/** Native where `@node-rs/crc32` loads, and portable otherwise. */
export const crc32c: Crc32c = (bytes, seed = 0) => {
  chosenCrc32c ??= chooseCrc32c();
  return chosenCrc32c(bytes, seed);
};

function chooseCrc32c(): Crc32c {
  const portable = createPortableCrc32c();
  try {
    if (!canRunNativeCrc()) return portable;
    const native = loadPackage<typeof import("@node-rs/crc32")>("@node-rs/crc32").crc32c;
    return (bytes, seed) =>
      bytes.length < NATIVE_LEAST_BYTES ? portable(bytes, seed) : native(bytes, seed);
  } catch {
    return portable;
  }
}

function onFirstUse<Exports>(compression: Compression, name: string): () => Exports {
  let loaded: Exports | undefined;
  return () => {
    try {
      loaded ??= loadPackage<Exports>(name);
      return loaded;
    } catch (cause) {
      throw new OttlaError(
        "UNSUPPORTED_COMPRESSION_TYPE",
        `${compression} compression needs the package ${name}, which cannot be loaded. ` +
          `Install it where the program runs (npm install ${name}), or write the topic with gzip`,
        { field: "compression", cause },
      );
    }
  };
}
