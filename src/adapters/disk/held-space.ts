/** A file whose only purpose is to occupy disk space. */
import { randomFill } from "node:crypto";
import { constants } from "node:fs";
import { promisify } from "node:util";
import { storageError } from "./durable-directory.ts";
import { open } from "./open-file.ts";

const CHUNK_BYTES = 1024 * 1024;

/**
 * See `Files.holdSpace`. Node has no `fallocate`, so the bytes are written. They are random, because
 * a file system that compresses would store zeros in no space.
 */
export async function holdSpace(path: string, sizeBytes: number): Promise<void> {
  try {
    const file = await open(path, constants.O_WRONLY | constants.O_CREAT);
    try {
      let { size } = await file.stat();
      if (size > sizeBytes) {
        await file.truncate(sizeBytes);
        // Some file systems reuse freed blocks only after their next commit.
        await file.sync();
      }
      const chunk = new Uint8Array(Math.max(0, Math.min(CHUNK_BYTES, sizeBytes - size)));
      while (size < sizeBytes) {
        await promisify(randomFill)(chunk);
        const length = Math.min(chunk.length, sizeBytes - size);
        size += (await file.write(chunk, 0, length, size)).bytesWritten;
      }
    } finally {
      await file.close();
    }
  } catch (thrown) {
    throw storageError(thrown, `cannot resize ${path}`);
  }
}
