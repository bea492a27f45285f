/**
 * Node allocates a buffer for each TLS record and each HTTP/2 frame that it reads, and passes it
 * through a readable stream. Its `onread` option avoids both, but only outgoing sockets have it.
 * This turns the option on for a stream that already exists, which relies on internals of Node.
 */
import { Socket } from "node:net";
import type { Duplex } from "node:stream";
import { fastPaths } from "./fast-paths.ts";

export interface ReadBuffers {
  /** Where the next bytes go. Never empty. Called at the start, and after each `callback`. */
  buffer(): Uint8Array;
  /** Returns whether to go on reading. A TLS socket first delivers what it has already received. */
  callback(bytesCount: number, buffer: Uint8Array): boolean;
}

interface Handle {
  useUserBuffer?(buffer: Uint8Array): void;
}

const [BUFFER, CALLBACK, GENERATOR] = ["kBuffer", "kBufferCb", "kBufferGen"].map((name) =>
  symbolOf(new Socket(), name),
);

/**
 * `stream` is a socket or an HTTP/2 stream. Returns false, and changes nothing, if it holds unread
 * data or the internals are unusable. Otherwise the stream emits no more `data` events.
 */
export function useReadBuffers(stream: Duplex, { buffer, callback }: ReadBuffers): boolean {
  if (!fastPaths.isEnabled) return false;
  const fields = stream as unknown as Record<string | symbol, unknown>;
  const handle = fields[symbolOf(stream, "kHandle") ?? "_handle"] as Handle | null | undefined;
  if (BUFFER === undefined || CALLBACK === undefined || GENERATOR === undefined) return false;
  if (typeof handle?.useUserBuffer !== "function" || stream.readableLength > 0) return false;
  const first = buffer();
  fields[BUFFER] = first;
  fields[CALLBACK] = callback;
  fields[GENERATOR] = buffer;
  handle.useUserBuffer(first);
  return true;
}

function symbolOf(owner: object, name: string): symbol | undefined {
  return Object.getOwnPropertySymbols(owner).find(({ description }) => description === name);
}
