import $protobuf from "protobufjs/minimal.js";

/** protobufjs sets up `BufferWriter` only where it finds Node's `Buffer`, so not in a browser. */
const PlatformWriter: typeof $protobuf.Writer = $protobuf.util.Buffer
  ? $protobuf.BufferWriter
  : $protobuf.Writer;

/**
 * protobufjs writes half a surrogate pair in a short string as invalid UTF-8, which a broker must
 * refuse. This writer replaces it with U+FFFD, as Node does in a longer string.
 */
export class RequestWriter extends PlatformWriter {
  /** Growing the buffer would copy all that is written so far. */
  constructor(expectedBytes: number) {
    super();
    if (expectedBytes > this.buf.length) this.buf = PlatformWriter.alloc(expectedBytes);
  }

  override string(value: string): $protobuf.Writer {
    return super.string((value as string & { toWellFormed(): string }).toWellFormed());
  }
}
