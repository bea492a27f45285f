/** Parses a stream of responses without copying their records. */

/** Yields a count of bytes to get, or a negative count to skip. The bytes are valid until the next yield. */
export type Parser<Result = void> = Generator<number, Result, Buffer>;

/** A batch's base offset, length, leader epoch, magic, CRC, attributes and last offset delta. */
const BATCH_HEAD_BYTES = 27;
const NOTHING = Buffer.alloc(0);

/** Returns the function that takes the stream's chunks. It throws what the parser throws. */
export function feed(parser: Parser): (chunk: Buffer) => void {
  let wanted = parser.next().value as number;
  let begun = NOTHING;
  return (chunk) => {
    for (let at = 0; ;) {
      const from = at;
      at = Math.min(chunk.length, at + Math.abs(wanted) - begun.length);
      let bytes: Buffer = NOTHING;
      if (wanted < 0) {
        wanted += at - from;
        if (wanted < 0) return;
      } else if (at - from === wanted) bytes = chunk.subarray(from, at);
      else {
        begun = Buffer.concat([begun, chunk.subarray(from, at)]);
        if (begun.length < wanted) return;
        [bytes, begun] = [begun, NOTHING];
      }
      wanted = parser.next(bytes).value as number;
    }
  };
}

/** Returns the offset after the whole batches. Kafka may end with a part of one, which does not count. */
export function* skipBatches(sizeBytes: number, from: number): Parser<number> {
  let [leftBytes, offset] = [sizeBytes, from];
  while (leftBytes >= BATCH_HEAD_BYTES) {
    const head = yield BATCH_HEAD_BYTES;
    const baseOffset = head.readUIntBE(2, 6);
    if (baseOffset !== offset) throw new Error(`got offset ${baseOffset} instead of ${offset}`);
    const restBytes = head.readInt32BE(8) + 12 - BATCH_HEAD_BYTES;
    leftBytes -= BATCH_HEAD_BYTES;
    if (restBytes > leftBytes) break;
    offset += head.readInt32BE(23) + 1;
    leftBytes -= restBytes;
    yield -restBytes;
  }
  yield -leftBytes;
  return offset;
}
