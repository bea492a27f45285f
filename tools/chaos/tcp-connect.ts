/** A client's byte stream over TCP. */
import { connect } from "node:net";
import type { ByteStream } from "../../src/ports/byte-streams.ts";
import type { PeerAddress } from "../../src/ports/peer-network.ts";

/** Begins at once; what is written before the connection stands goes out with it. */
export function connectStream({ host, port }: PeerAddress): ByteStream {
  const socket = connect({ host, port, noDelay: true, keepAlive: true });
  let reason = "closed";
  const stream: ByteStream = {
    remoteHost: host,
    remotePort: port,
    get queuedBytes() {
      return socket.writableLength;
    },
    write: (chunks) => {
      if (socket.destroyed || socket.writableEnded) return;
      for (const chunk of chunks) socket.write(chunk as Uint8Array);
    },
    pause: () => void socket.pause(),
    resume: () => void socket.resume(),
    end: () => void socket.end(),
    destroy: () => void socket.destroy(),
    onData: () => undefined,
    onDrain: () => undefined,
    onEnd: () => undefined,
  };
  socket.on("data", (bytes: Buffer) => {
    stream.onData(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  });
  socket.on("drain", () => stream.onDrain());
  socket.on("error", (error) => {
    reason = error.message;
  });
  socket.on("close", () => stream.onEnd(reason));
  return stream;
}
