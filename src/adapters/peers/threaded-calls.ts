/**
 * Runs gRPC calls on a worker thread, which does their socket reads, TLS and HTTP/2 framing. The
 * event loop gets whole messages. Neither direction has backpressure, so the call's own protocol
 * must limit the bytes in flight.
 */
import { Buffer } from "node:buffer";
import { join } from "node:path";
import { Worker } from "node:worker_threads";
import type { Logger } from "../../ports/logger.ts";
import type { Call, ConnectOptions } from "../grpc/direct-call.ts";
import { fastPaths } from "../grpc/fast-paths.ts";
import { PACKAGE_ROOT } from "../system/package-root.ts";
import type { FromThread, ThreadedCall, ToThread } from "./call-thread.ts";

/** Always the built code: Node 20 cannot run the sources. */
const THREAD_FILE = join(PACKAGE_ROOT, "dist", "adapters", "peers", "call-thread.js");
/** A thread without calls exits within this time, which frees its heap. */
const IDLE_MS = 30_000;

export type CallEvents<In> = Pick<ConnectOptions<In>, "decode" | "onMessage" | "onEnd">;

export class ThreadedCalls {
  readonly #logger: Logger;
  readonly #listeners = new Map<number, (event: ArrayBuffer | string | null) => void>();
  #state: "stopped" | "starting" | "ready" | "failed" = "stopped";
  #worker: Worker | undefined;
  #idle: NodeJS.Timeout | undefined;
  #lastId = 0;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Starts the thread if necessary. Returns whether `connect` may be called in this turn. */
  prepare(): boolean {
    try {
      if (this.#state === "stopped") this.#start();
    } catch (thrown) {
      this.#fail(thrown);
    }
    return this.#state === "ready";
  }

  connect<In>(call: ThreadedCall, events: CallEvents<In>): Call {
    const id = ++this.#lastId;
    const post = (order: ToThread[1]): void => this.#worker?.postMessage([id, order]);
    const closed = new Promise<void>((resolve) => {
      this.#listeners.set(id, (event) => {
        if (typeof event === "string") return events.onEnd(event);
        if (event !== null) return deliver(event, events);
        this.#listeners.delete(id);
        resolve();
      });
    });
    post(call);
    return {
      write(message, onWritten) {
        // Posting a view of Node's buffer pool would copy the whole pool.
        const bytes = Buffer.alloc(message.length);
        message.copy(bytes, 0);
        post(bytes);
        onWritten();
      },
      end: () => post("end"),
      cancel: () => post("cancel"),
      closed,
    };
  }

  /** Ends the thread and its calls. */
  stop(): void {
    clearInterval(this.#idle);
    void this.#worker?.removeAllListeners("message").terminate();
    this.#worker = undefined;
    this.#state = "stopped";
    for (const listener of [...this.#listeners.values()]) {
      listener("the connection's thread has ended");
      listener(null);
    }
  }

  #start(): void {
    const worker = new Worker(THREAD_FILE, { workerData: fastPaths.isEnabled, execArgv: [] });
    this.#worker = worker;
    this.#state = "starting";
    worker.on("message", (message: FromThread) => {
      if (message === "ready") this.#state = "ready";
      else this.#listeners.get(message[0])?.(message[1]);
    });
    const onFailure = (cause: unknown): void => {
      if (this.#worker === worker) this.#fail(cause);
    };
    worker.on("error", onFailure).on("exit", onFailure).unref();
    this.#idle = setInterval(() => {
      if (this.#listeners.size === 0) this.stop();
    }, IDLE_MS).unref();
  }

  #fail(cause: unknown): void {
    this.#logger.warn("the replication thread failed; replication continues on the event loop", {
      reason: String(cause),
    });
    this.stop();
    this.#state = "failed";
  }
}

function deliver<In>(buffer: ArrayBuffer, { decode, onMessage, onEnd }: CallEvents<In>): void {
  let message: In;
  try {
    message = decode(Buffer.from(buffer));
  } catch (thrown) {
    onEnd(`INTERNAL: ${(thrown as Error).message}`);
    return;
  }
  onMessage(message);
}
