/** The thread of `ThreadedUploads`. It collects each object in reused buffers, and then sends it. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { lowerThreadPriority } from "../../workers/thread-priority.ts";
import { groupsOf } from "../store-calls.ts";
import { STEP_BYTES } from "./exchange.ts";
import { S3Store } from "./s3-store.ts";
import type { UploadAnswer, UploadCall, UploadThreadData } from "./upload-messages.ts";

const { location, options, shared } = workerData as UploadThreadData;
const port = parentPort as MessagePort;
const store = new S3Store(location, options);
const freeBuffers: Buffer[] = [];
const uploads = new Map<number, Upload>();

class Upload {
  readonly #id: number;
  readonly #buffers: Buffer[] = [];
  /** An attempt that has failed may still wait beside its retry. */
  readonly #pacing: ((bytes: number) => void)[] = [];
  #sizeBytes = 0;
  #sent = Promise.resolve();
  #hasEnded = false;

  constructor(id: number) {
    this.#id = id;
  }

  append(bytes: number): void {
    for (let from = 0; from < bytes;) {
      const at = this.#sizeBytes % STEP_BYTES;
      if (at === 0) this.#buffers.push(freeBuffers.pop() ?? Buffer.allocUnsafeSlow(STEP_BYTES));
      const count = Math.min(bytes - from, STEP_BYTES - at);
      this.#buffers.at(-1)?.fill(shared.subarray(from, from + count), at, at + count);
      from += count;
      this.#sizeBytes += count;
    }
    answer({ id: this.#id, type: "done" });
  }

  send(key: string): void {
    const [parts = []] = groupsOf(this.#buffers, this.#sizeBytes);
    this.#sent = store
      .send(key, parts, (bytes) => this.#pace(bytes))
      .then(
        () => answer({ id: this.#id, type: "done" }),
        (thrown: unknown) => {
          const { code, message } = toOttlaError(thrown);
          answer({ id: this.#id, type: "failed", code, message });
        },
      );
  }

  allow(bytes: number): void {
    this.#pacing.shift()?.(bytes);
  }

  end(): void {
    this.#hasEnded = true;
    uploads.delete(this.#id);
    for (const wake of this.#pacing) wake(0);
    void this.#sent.then(() => freeBuffers.push(...this.#buffers));
  }

  async #pace(wantedBytes: number): Promise<number> {
    if (!this.#hasEnded) {
      answer({ id: this.#id, type: "pace", bytes: wantedBytes });
      const bytes = await new Promise<number>((wake) => this.#pacing.push(wake));
      if (bytes > 0) return bytes;
    }
    throw new OttlaError("CLOSED", "the upload was cancelled");
  }
}

function answer(message: UploadAnswer): void {
  port.postMessage(message);
}

function uploadOf(id: number): Upload {
  const upload = uploads.get(id) ?? new Upload(id);
  uploads.set(id, upload);
  return upload;
}

lowerThreadPriority();
port.on("message", (call: UploadCall) => {
  if (call.type === "end") uploads.get(call.id)?.end();
  else if (call.type === "send") uploadOf(call.id).send(call.key);
  else if (call.type === "append") uploadOf(call.id).append(call.bytes);
  else uploads.get(call.id)?.allow(call.bytes);
});
