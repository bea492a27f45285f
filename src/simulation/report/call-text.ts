/** Words for the requests and responses that move records or offsets. Other messages get none. */
import { decodeMessage } from "../../adapters/grpc/messages.ts";
import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { isControl, lastOffset, readBatchHeader, splitBatches } from "../../core/record/batch.ts";
import { type Calls, METHODS } from "../../gen/ottla.api.js";
import { CODECS } from "../../gen/ottla.codecs.js";
import { offsetsText } from "./client-events.ts";

/** By `ShareAcknowledgement.Type`. */
const OUTCOMES = ["settles", "accepts", "releases", "rejects", "renews the lock on", "starts on"];

type Texts<Side extends "request" | "response"> = {
  readonly [Name in keyof Calls]?: (
    message: Calls[Name][Side],
    call: CallNames,
  ) => readonly string[];
};

/** What the ids in one call's messages stand for. */
export interface CallNames {
  readonly method: keyof Calls;
  /** The partitions of a fetch stream, by handle. */
  readonly handles: Map<number, string>;
  topicOf(id: string): string;
}

/** The SDK has no decoders for requests, so these are the broker's. */
const REQUEST_CODECS = {
  Produce: CODECS.ProduceRequest,
  Fetch: CODECS.FetchRequest,
  Session: CODECS.GroupCalls,
  OffsetCommit: CODECS.OffsetCommitRequest,
  TransactionOffsetCommit: CODECS.TransactionOffsetCommitRequest,
  EndTransaction: CODECS.EndTransactionRequest,
  ShareSession: CODECS.ShareRequest,
};

const REQUESTS: Pick<Texts<"request">, keyof typeof REQUEST_CODECS> = {
  Produce: ({ partitions }) =>
    partitions.map(({ batch, partition, topic }) => {
      const count = readBatchHeader(batch).recordsCount;
      return `sends ${count === 1 ? "a record" : `${count} records`} to ${topic}-${partition}`;
    }),
  Fetch: ({ start }, { handles }) => {
    for (const { handle, partition, topic } of start) handles.set(handle, `${topic}-${partition}`);
    return [];
  },
  Session: ({ calls }) =>
    calls.flatMap((call) =>
      "commit" in call && call.commit ? [`asks to commit ${offsetsText(call.commit.offsets)}`] : [],
    ),
  OffsetCommit: ({ offsets }) => [`asks to commit ${offsetsText(offsets)}`],
  TransactionOffsetCommit: ({ commit }) => [
    `adds ${offsetsText(commit?.offsets ?? [])} to its transaction`,
  ],
  EndTransaction: ({ commit }) => [`asks to ${commit ? "commit" : "abort"} its transaction`],
  ShareSession: ({ calls }, { topicOf }) =>
    calls
      .flatMap((call) => ("acknowledge" in call && call.acknowledge?.partitions) || [])
      .flatMap(({ partition, ranges, topicId }) =>
        ranges.map(
          (each) =>
            `${OUTCOMES[each.type]} ${range(each.firstOffset, each.lastOffset)} of ${topicOf(topicId)}-${partition}`,
        ),
      ),
};

const RESPONSES: Texts<"response"> = {
  Produce: ({ partitions }) =>
    partitions.map(({ baseOffset, error, partition, topic }) =>
      error
        ? `gets ${error.code} for ${topic}-${partition}`
        : `gets the acknowledgement for offset ${baseOffset} of ${topic}-${partition}`,
    ),
  Fetch: ({ partitions }, { handles }) =>
    partitions.flatMap(({ batches, handle }) => {
      const headers = splitBatches(batches)
        .map(({ header }) => header)
        .filter((header) => !isControl(header));
      const [first, last] = [headers[0], headers.at(-1)];
      return first && last
        ? [`fetches ${range(first.baseOffset, lastOffset(last))} of ${handles.get(handle)}`]
        : [];
    }),
  ShareSession: ({ partitions }, { topicOf }) =>
    partitions.flatMap(({ acquired, partition, topicId }) =>
      acquired.map(
        (each) =>
          `gets delivery ${each.deliveryCount} of ${range(each.firstOffset, each.lastOffset)} of ${topicOf(topicId)}-${partition}`,
      ),
    ),
};

/** Returns undefined for a method that the timeline leaves out. The text can be empty. */
export function readMessage(
  call: CallNames,
  side: "request" | "response",
  bytes: Uint8Array,
): { readonly message: unknown; readonly text: string } | undefined {
  const method = call.method as keyof typeof REQUEST_CODECS;
  const describe = (side === "request" ? REQUESTS : RESPONSES)[method];
  if (describe === undefined) return undefined;
  const message =
    side === "request"
      ? decodeMessage<unknown>(REQUEST_CODECS[method], bufferOf(bytes))
      : METHODS[method].response.decode(bytes);
  return { message, text: describe(message as never, call).join(" and ") };
}

function range(first: number, last: number): string {
  return first === last ? `offset ${first}` : `offsets ${first} to ${last}`;
}
