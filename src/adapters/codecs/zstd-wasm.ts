/** zstd in WebAssembly, for versions of Node without their own. It blocks the calling thread. */
import { concatBytes } from "../../core/base/bytes.ts";
import { zstdPackage } from "./codec-packages.ts";
import { checkSize, type ZstdFrame } from "./frame-sizes.ts";

const DESTINATION_TOO_SMALL = /code -70$/;

export interface ZstdEngine {
  compress(bytes: Uint8Array, level: number): Promise<Uint8Array>;
  /** Rejects with LIMIT_EXCEEDED once the frames together pass `maxBytes`. */
  decompress(frames: readonly ZstdFrame[], maxBytes: number): Promise<Uint8Array>;
}

export const wasmZstd: ZstdEngine = {
  compress: async (bytes, level) => (await load()).compress(bytes, level),

  async decompress(frames, maxBytes): Promise<Uint8Array> {
    const { decompress } = await load();
    const parts: Uint8Array[] = [];
    let size = 0;
    for (const { bytes, sizeBytes } of frames) {
      if (sizeBytes === 0) continue;
      try {
        const part = decompress(bytes, { defaultHeapSize: Math.min(sizeBytes, maxBytes - size) });
        parts.push(part);
        size += part.length;
      } catch (thrown) {
        // Without a declared size, the buffer is as large as the blocks can fill or the limit allows.
        if (thrown instanceof Error && DESTINATION_TOO_SMALL.test(thrown.message)) {
          checkSize(size + sizeBytes, maxBytes);
        }
        throw thrown;
      }
      checkSize(size, maxBytes);
    }
    return parts.length === 1 ? (parts[0] as Uint8Array) : concatBytes(parts);
  },
};

let compiling: Promise<void> | undefined;

/** Compiles the module on first use. */
async function load(): Promise<ReturnType<typeof zstdPackage>> {
  const zstd = zstdPackage();
  compiling ??= zstd.init();
  await compiling;
  return zstd;
}
