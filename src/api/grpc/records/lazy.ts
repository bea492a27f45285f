/** Registers the service Records. Its code and the gateway are loaded at its first call. */
import type { Metadata, Server, ServerDuplexStream } from "@grpc/grpc-js";
import type { Caller } from "../../../server/operations/caller.ts";
import type { FetchMemory } from "../../../server/operations/fetch/fetch-api.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import type { BidiHandlers, BidiStream } from "../calls/bidi-stream.ts";
import { type Received, Undecoded } from "../calls/decoder.ts";
import type { RecordsMethod, RecordsService } from "./service.ts";

const METHODS: readonly RecordsMethod[] = ["Send", "SendStream", "Read", "Subscribe"];

type Call = ServerDuplexStream<unknown, Buffer> & { readonly metadata: Metadata };

export interface LazyRecordsOptions {
  readonly gateway: { load(): Promise<Gateway> };
  readonly callerOf: (call: Call) => Caller;
  readonly memory: FetchMemory;
  /** Counts the call among the listener's streams. */
  readonly open: (call: Call) => BidiStream<Buffer>;
}

/** A larger request starts only in a turn of the event loop that has time left. */
const URGENT_BYTES = 2_048;

/** The service decodes its requests itself, within its own limits and memory. */
function received(bytes: Buffer): Received<Buffer> {
  if (bytes.length <= URGENT_BYTES) return bytes;
  return new Undecoded(
    () => ({ request: bytes, weightBytes: 0 }),
    () => bytes,
  );
}

export class LazyRecords {
  readonly #options: LazyRecordsOptions;
  #service: Promise<RecordsService> | undefined;

  constructor(server: Server, options: LazyRecordsOptions) {
    this.#options = options;
    const unchanged = (bytes: Buffer): Buffer => bytes;
    // On the wire every kind of call is a pair of streams, so all four get the same backpressure.
    for (const method of METHODS) {
      const accept = (call: Call): void => this.#accept(method, call);
      server.register(`/ottla.v1.Records/${method}`, accept, unchanged, received, "bidi");
    }
  }

  /** Resolves when the subscriptions of ended streams have left their groups. */
  async close(): Promise<void> {
    await (await this.#service?.catch(() => undefined))?.settled();
  }

  #accept(method: RecordsMethod, call: Call): void {
    const { callerOf, gateway, memory, open } = this.#options;
    const known = callerOf(call);
    const caller = { ...known, clientId: known.clientId || "ottla-records" };
    const stream = open(call);
    let handlers: BidiHandlers<Buffer> | undefined;
    let ended = false;
    this.#service ??= Promise.all([import("./service.ts"), gateway.load()]).then(
      ([{ RecordsService }, loaded]) => new RecordsService(loaded),
    );
    const ready = this.#service
      .then((service) => {
        if (ended) return;
        handlers = service.open(method, stream, caller);
        stream.resume();
      })
      .catch((thrown: unknown) => stream.fail(thrown));
    stream.handle(
      () => ({
        onMessage: (bytes) => handlers?.onMessage(bytes),
        answered: () => ready.then(() => handlers?.answered?.()),
        onEnd: () => {
          ended = true;
          handlers?.onEnd();
        },
      }),
      memory,
    );
    stream.pause();
  }
}
