/** The methods Send and SendStream. */

import { encodeMessage } from "../../../adapters/grpc/messages.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { Pool, type Pools } from "../../../core/model/pool.ts";
import { CODECS } from "../../../gen/ottla.codecs.js";
import { produceRecords } from "../../services/gateway/produce.ts";
import { errorMessage } from "../calls/status.ts";
import { type CallHandlers, oneRequest, type RecordsCall } from "./call.ts";
import { RECORDS_LIMITS } from "./limits.ts";
import { sendRequestOf, sendWeight } from "./messages.ts";

/** The memory of the send requests in progress. */
export class SendMemory {
  readonly #waiting = new Set<() => void>();
  readonly #pool: Pool;

  constructor(pools?: Pools) {
    this.#pool = new Pool({ name: "grpc_sends", max: RECORDS_LIMITS.sendingBytes }, pools);
  }

  /** Returns false, and takes nothing, if the bytes do not fit. */
  take(bytes: number): boolean {
    if (!this.#pool.fits(bytes)) return false;
    this.#pool.add(bytes);
    return true;
  }

  release(bytes: number): void {
    this.#pool.add(-bytes);
    for (const wake of this.#waiting) wake();
    this.#waiting.clear();
  }

  released(): Promise<void> {
    return new Promise((resolve) => this.#waiting.add(resolve));
  }
}

export function serveSend(call: RecordsCall, memory: SendMemory): CallHandlers {
  return oneRequest(call, async (bytes) => {
    const weight = sendWeight(bytes);
    if (!memory.take(weight)) {
      const message = `the requests in progress would exceed ${RECORDS_LIMITS.sendingBytes} bytes; try again`;
      throw new OttlaError("THROTTLING_QUOTA_EXCEEDED", message);
    }
    call.stream.write(await send(call, bytes).finally(() => memory.release(weight)));
  });
}

/** The next request is read only when the producer has all records of the previous one. */
export function serveSendStream(call: RecordsCall, memory: SendMemory): CallHandlers {
  const { signal, stream } = call;
  /** For each request in progress, when its response is written. */
  const written: Promise<void>[] = [];
  let admitting = Promise.resolve();
  const admit = async (bytes: Buffer): Promise<void> => {
    const weight = sendWeight(bytes);
    while (!memory.take(weight)) {
      await memory.released();
      signal.throwIfAborted();
    }
    let response!: Promise<Buffer>;
    await new Promise<void>((onQueued, reject) => {
      response = send(call, bytes, onQueued).finally(() => memory.release(weight));
      response.catch(reject);
    });
    const inOrder = Promise.all([response, written.at(-1)]).then(([encoded]) => {
      stream.write(encoded);
      void written.shift();
    });
    written.push(inOrder.catch((thrown: unknown) => stream.fail(thrown)));
    if (written.length >= RECORDS_LIMITS.pipelinedCount) await written[0];
    await stream.drained();
    stream.resume();
  };
  return {
    onMessage: (bytes) => {
      stream.pause();
      admitting = admit(bytes).catch(async (thrown: unknown) => {
        await written.at(-1);
        stream.fail(thrown);
      });
    },
    answered: () => admitting.then(() => written.at(-1)),
  };
}

async function send(
  { caller, gateway }: RecordsCall,
  bytes: Buffer,
  onQueued: () => void = () => {},
): Promise<Buffer> {
  const sent = await produceRecords(gateway, { ...sendRequestOf(bytes), caller, onQueued });
  const results = sent.map((each) => {
    if (!(each instanceof OttlaError)) {
      const { duplicate, offset, partition, timestamp } = each;
      return { partition, offset, timestamp, duplicate };
    }
    const { code, field, message } = each;
    return { error: errorMessage({ code, message, field: field ?? "" }), offset: -1 };
  });
  const failed = sent.filter((each) => each instanceof OttlaError).length;
  return encodeMessage(CODECS.SendResponse, { results, failed });
}
