/** WebAssembly zstd on its worker thread, which runs from `dist/`. */
import { expect, test } from "vitest";
import { zstdFrames } from "../../../../src/adapters/codecs/frame-sizes.ts";
import { ThreadedZstd } from "../../../../src/adapters/codecs/threaded-zstd.ts";
import { concatBytes, equalBytes } from "../../../../src/core/base/bytes.ts";

const MEBIBYTE = 1024 * 1024;
const zstd = new ThreadedZstd();
const open = (bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> =>
  zstd.decompress(zstdFrames(bytes, maxBytes), maxBytes);

/** A frame without a declared size, with the window of level 22, of one repeated byte. */
function streamedFrame(blocksCount: number): Uint8Array {
  const blocks = Array.from({ length: blocksCount }, (_, index) => [
    index === blocksCount - 1 ? 3 : 2,
    0,
    0x10,
    7,
  ]);
  return new Uint8Array([0x28, 0xb5, 0x2f, 0xfd, 0, 17 << 3, ...blocks.flat()]);
}

test("concurrent calls each get their own result", async () => {
  const inputs = [10, MEBIBYTE, 200_000].map((size, index) => new Uint8Array(size).fill(index));
  await Promise.all(
    inputs.map(async (input) => {
      expect(equalBytes(await open(await zstd.compress(input, 22), MEBIBYTE), input)).toBe(true);
    }),
  );
});

test("the size limit applies to all frames together", async () => {
  const frames = concatBytes([streamedFrame(6), streamedFrame(6)]);
  expect((await open(frames, 2 * MEBIBYTE)).length).toBe(1.5 * MEBIBYTE);
  await expect(open(frames, MEBIBYTE)).rejects.toMatchObject({ code: "LIMIT_EXCEEDED" });
});

test("a damaged frame is refused, and the next call succeeds", async () => {
  const damaged = (await zstd.compress(new Uint8Array(MEBIBYTE), 3)).slice();
  // The declared size no longer matches the content.
  damaged[6] = (damaged[6] as number) + 1;
  await expect(open(damaged, 2 * MEBIBYTE)).rejects.toThrow(/code -\d+/);
  expect((await open(streamedFrame(8), MEBIBYTE)).length).toBe(MEBIBYTE);
});
