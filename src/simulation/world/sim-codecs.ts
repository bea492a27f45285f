/**
 * Checksums and compression on virtual time. The CRC-32C is the real one, because batches of
 * the simulation are read by production code. The codecs are stand-ins with the same contract (a
 * declared size that is checked before anything is opened), made of runs of equal bytes: to set up
 * zlib costs more than all else that an event does, and its versions give the same bytes other sizes.
 */
import { concatBytes, readInt32, readUint32, writeInt32 } from "../../core/base/bytes.ts";
import { type Compression, compressionId } from "../../core/model/compression.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Codecs } from "../../ports/codecs.ts";
import { crc32c } from "./platform.ts";
import type { Incarnation } from "./sim-node.ts";

export { crc32c };

const HEAD_BYTES = 8;
const MARK = 0x53494d00;

export class SimCodecs implements Codecs {
  readonly crc32c = crc32c;
  readonly #incarnation: Incarnation;

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  compress(compression: Compression, bytes: Uint8Array): Promise<Uint8Array> {
    const copy = bytes.slice();
    return this.#incarnation.promise(0, "compute", "compress", () => compressed(compression, copy));
  }

  decompress(compression: Compression, bytes: Uint8Array, maxBytes: number): Promise<Uint8Array> {
    const copy = bytes.slice();
    return this.#incarnation.promise(0, "compute", "decompress", () =>
      decompressed(compression, copy, maxBytes),
    );
  }
}

export function compressed(compression: Compression, bytes: Uint8Array): Uint8Array {
  if (compression === "none") return bytes;
  const head = new Uint8Array(HEAD_BYTES);
  writeInt32(head, 0, MARK | compressionId(compression));
  writeInt32(head, 4, bytes.length);
  return concatBytes([head, packed(bytes)]);
}

/** Also for those who look at stored batches from outside. */
export function decompressed(
  compression: Compression,
  bytes: Uint8Array,
  maxBytes: number,
): Uint8Array {
  if (compression === "none") {
    checkSize(bytes.length, maxBytes);
    return bytes;
  }
  if (bytes.length < HEAD_BYTES || readInt32(bytes, 0) !== (MARK | compressionId(compression))) {
    throw new OttlaError("CORRUPT_MESSAGE", `not a ${compression} frame`);
  }
  const size = readUint32(bytes, 4);
  checkSize(size, maxBytes);
  return unpacked(bytes.subarray(HEAD_BYTES), size);
}

/** Of a run: a head of 0 to 127 stands before one byte more than that, as they are. */
const LITERALS_MAX = 128;
/** A head from 128 up stands before one byte, which comes so many times more than 126 below it. */
const REPEATS_MAX = 129;
const REPEATS_MIN = 3;

/** PackBits (Apple, 1984), with two's complement spelled out. */
function packed(bytes: Uint8Array): Uint8Array {
  const out = new Uint8Array(bytes.length + Math.ceil(bytes.length / LITERALS_MAX));
  let end = 0;
  let literalsAt = 0;
  const putLiterals = (upTo: number): void => {
    while (literalsAt < upTo) {
      const to = Math.min(upTo, literalsAt + LITERALS_MAX);
      out[end++] = to - literalsAt - 1;
      out.set(bytes.subarray(literalsAt, to), end);
      end += to - literalsAt;
      literalsAt = to;
    }
  };
  for (let at = 0; at < bytes.length;) {
    let to = at + 1;
    while (to < bytes.length && bytes[to] === bytes[at] && to - at < REPEATS_MAX) to++;
    if (to - at >= REPEATS_MIN) {
      putLiterals(at);
      out[end++] = to - at + 126;
      out[end++] = bytes[at] as number;
      literalsAt = to;
    }
    at = to;
  }
  putLiterals(bytes.length);
  return out.slice(0, end);
}

function unpacked(bytes: Uint8Array, size: number): Uint8Array {
  const out = new Uint8Array(size);
  let end = 0;
  for (let at = 0; at < bytes.length;) {
    const head = bytes[at++] as number;
    const count = head < LITERALS_MAX ? head + 1 : head - 126;
    const taken = head < LITERALS_MAX ? count : 1;
    if (at + taken > bytes.length || end + count > size) {
      throw new OttlaError("CORRUPT_MESSAGE", `a run of ${count} bytes is not whole`);
    }
    if (head < LITERALS_MAX) out.set(bytes.subarray(at, at + taken), end);
    else out.fill(bytes[at] as number, end, end + count);
    at += taken;
    end += count;
  }
  if (end !== size) {
    throw new OttlaError("CORRUPT_MESSAGE", `${end} bytes where ${size} were declared`);
  }
  return out;
}

function checkSize(size: number, maxBytes: number): void {
  if (size > maxBytes) {
    throw new OttlaError("LIMIT_EXCEEDED", `${size} bytes decompressed, allowed are ${maxBytes}`);
  }
}
