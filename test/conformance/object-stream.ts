import type { ObjectStream } from "../../src/ports/object-store.ts";

/** The bytes in uneven pieces, with a pace that allows uneven amounts and counts them. */
export function streamOf(bytes: Uint8Array): ObjectStream & { readonly pacedBytes: number } {
  async function* pieces() {
    yield [bytes.subarray(0, 1), bytes.subarray(1, 1), bytes.subarray(1, 3)];
    yield [];
    yield [bytes.subarray(3)];
  }
  const stream = {
    pacedBytes: 0,
    pieces: pieces(),
    pace: async (wantedBytes: number) => {
      const allowed = Math.min(wantedBytes, 300_007);
      stream.pacedBytes += allowed;
      return allowed;
    },
  };
  return stream;
}
