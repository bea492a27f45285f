import { OttlaError } from "../../core/model/errors.ts";

/**
 * Reads a stream to its end. Throws LIMIT_EXCEEDED as soon as it has more than `maxBytes`, because a
 * pipe or a device may never end. `name` is the subject of that error's sentence.
 */
export async function readUpTo(
  input: AsyncIterable<Uint8Array>,
  maxBytes: number,
  name = "it",
): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  for await (const chunk of input) {
    sizeBytes += chunk.length;
    if (sizeBytes > maxBytes) {
      throw new OttlaError("LIMIT_EXCEEDED", `${name} has more than ${maxBytes} bytes`);
    }
    // The input may reuse the chunk.
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks);
}
