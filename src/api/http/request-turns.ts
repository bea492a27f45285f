/**
 * Makes a server's connections share the event loop. By itself, Node parses all that has arrived on
 * every connection in one turn, and starts all pipelined requests at once. 64 KiB can hold 10,000
 * chunks of a body, or 2,000 requests.
 */
import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Turns } from "../../ports/turns.ts";

/** Parses in a few milliseconds, whatever it holds. */
const SLICE_BYTES = 16 * 1024;
/** A health check or a request without a body. */
const SMALL_BYTES = 2 * 1024;

/** Calls `serve` for one request of a connection at a time. */
export function serveInTurns(
  server: Server,
  turns: Turns,
  serve: (request: IncomingMessage, response: ServerResponse) => void,
): void {
  const gates = new WeakMap<Socket, ParserGate>();
  server.on("connection", (socket: Socket) => gates.set(socket, new ParserGate(socket, turns)));
  server.on("request", (request, response) => {
    const { socket } = request;
    const start = (): void => {
      if (!socket.destroyed) serve(request, response);
    };
    if (response.socket !== null) return start();
    // A pipelined response gets the socket when the previous one has been sent.
    const started = new Promise((resolve) => response.once("socket", resolve))
      .then(() => turns.next("small"))
      .then(start);
    gates.get(socket)?.closeUntil(started);
  });
}

/** Stands between a socket and Node's parser. Bytes that must wait go back into the paused socket. */
class ParserGate {
  readonly #socket: Socket;
  readonly #turns: Turns;
  readonly #parse: (bytes: Buffer) => void;
  #waitsCount = 0;
  /** The next slice has waited for its turn. */
  #isDue = false;
  /** Node pauses the socket too, for backpressure, and then resumes it itself. */
  #hasPaused = false;

  constructor(socket: Socket, turns: Turns) {
    this.#socket = socket;
    this.#turns = turns;
    this.#parse = socket.listeners("data").at(-1) as (bytes: Buffer) => void;
    // With a new listener for "data", the parser no longer reads the socket directly.
    socket.off("data", this.#parse).on("data", (bytes: Buffer) => this.#onData(bytes));
  }

  closeUntil(opened: Promise<void>): void {
    this.#waitsCount++;
    void opened.then(() => {
      if (--this.#waitsCount === 0) this.#open();
    });
  }

  #open(): void {
    this.#isDue = true;
    if (this.#hasPaused) this.#socket.resume();
    this.#hasPaused = false;
  }

  #onData(bytes: Buffer): void {
    const socket = this.#socket;
    for (let at = 0; at < bytes.length && !socket.destroyed; at += SLICE_BYTES) {
      if (!socket.isPaused() && !this.#admits(bytes.length - at)) {
        this.#hasPaused = true;
        socket.pause();
      }
      if (socket.isPaused()) {
        socket.unshift(bytes.subarray(at));
        return;
      }
      this.#isDue = false;
      this.#parse(bytes.subarray(at, at + SLICE_BYTES));
    }
  }

  #admits(bytes: number): boolean {
    if (this.#waitsCount > 0) return false;
    if (!this.#turns.isSpent || this.#isDue) return true;
    this.closeUntil(this.#turns.next(bytes <= SMALL_BYTES ? "small" : "large"));
    return false;
  }
}
