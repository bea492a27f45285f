/**
 * The Fetch stream: the client sends positions and credit, and receives batches as fast as it
 * reads.
 */

import { toOttlaError } from "../../../core/model/errors.ts";
import { NONE } from "../../../core/model/ids.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import type { In } from "../../../gen/ottla.codecs.js";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import type {
  FetchMemory,
  FetchStreamControl,
  IsolationLevel,
  PartitionStreamStart,
  StreamedPartition,
} from "../../../server/operations/fetch/fetch-api.ts";
import type { BidiStream } from "../calls/bidi-stream.ts";
import { checkName, checkNumber } from "../calls/checks.ts";
import { invalid } from "../calls/status.ts";
import { encodeFetched } from "../messages/fetch-messages.ts";

export interface FetchStreamOptions {
  readonly broker: CallerApi;
  readonly stream: BidiStream<In.FetchRequest>;
  /** The broker's `fetch.max.bytes`, the default for a start without `max_bytes`. */
  readonly maxBytes: number;
  readonly memory: FetchMemory;
}

export function serveFetch(options: FetchStreamOptions): void {
  options.stream.handle(() => new FetchStream(options), options.memory);
}

class FetchStream {
  readonly #broker: CallerApi;
  readonly #stream: BidiStream<In.FetchRequest>;
  readonly #maxBytes: number;
  readonly #session: FetchStreamControl;

  constructor({ broker, stream, maxBytes, memory }: FetchStreamOptions) {
    this.#broker = broker;
    this.#stream = stream;
    this.#maxBytes = maxBytes;
    this.#session = broker.openFetch((fetched) => this.#send(fetched), memory);
  }

  /** Stops are applied first, because a start may move the same partition to another offset. */
  onMessage(request: In.FetchRequest): Promise<void> | undefined {
    for (const handle of request.stop) this.#session.stop(handle);
    const isolationLevel = request.readCommitted ? "read_committed" : "read_uncommitted";
    // Credit comes last, or it would be spent on the positions that the starts replace.
    const credit = (): undefined => {
      for (const { handle, totalBytes } of request.limits) this.#session.limit(handle, totalBytes);
      if (request.creditBytes) this.#session.credit(request.creditBytes);
    };
    const started = this.#stream.each(request.start, (start) => this.#start(start, isolationLevel));
    return started === undefined ? credit() : started.then(credit);
  }

  onEnd(): void {
    this.#session.close();
  }

  #start(start: In.FetchStart, isolationLevel: IsolationLevel): void {
    let checked: PartitionStreamStart;
    try {
      checked = {
        handle: start.handle,
        topic: checkName("start.topic", start.topic),
        partition: start.partition,
        offset: checkNumber("start.offset", start.offset, 0),
        currentLeaderEpoch: epoch("start.current_leader_epoch", start.currentLeaderEpoch),
        lastFetchedEpoch: epoch("start.last_fetched_epoch", start.lastFetchedEpoch ?? NONE),
        maxBytes: start.maxBytes || this.#maxBytes,
        clientRack: rack(start.clientRack),
        topicId: start.topicId,
        isolationLevel,
        isMirror: this.#broker.isMirror,
      };
    } catch (thrown) {
      this.#refuse(start.handle, thrown);
      return;
    }
    this.#session.start(checked);
  }

  #refuse(handle: number, thrown: unknown): void {
    this.#session.stop(handle);
    const { code, message, field } = toOttlaError(thrown);
    const refusal: StreamedPartition = {
      handle,
      error: { code, message, ...(field === undefined ? {} : { field }) },
      highWatermark: NONE,
      lastStableOffset: NONE,
      logStartOffset: NONE,
      batches: [],
      leader: undefined,
    };
    this.#write([refusal]);
  }

  #send(fetched: readonly StreamedPartition[]): Promise<void> | undefined {
    this.#write(fetched);
    return this.#stream.drained();
  }

  #write(fetched: readonly StreamedPartition[]): void {
    const messages = encodeFetched(fetched, this.#broker);
    const releases = fetched.flatMap(({ release }) => release ?? []);
    const releaseAll = (): void => {
      for (const release of releases) release();
    };
    for (const pieces of messages) {
      this.#stream.writePieces(pieces, pieces === messages.at(-1) ? releaseAll : undefined);
    }
  }
}

function rack(value: string | undefined): string | undefined {
  if (value === undefined) return undefined;
  if (value.length <= LIMITS.rackCharacters) return value;
  const field = "start.client_rack";
  throw invalid(field, value, `it must have at most ${LIMITS.rackCharacters} characters`);
}

function epoch(field: string, value: number): number {
  if (value >= NONE) return value;
  throw invalid(field, value, "it must be -1 (not known) or more");
}
