/** Words for the requests and responses that move records or offsets. Other messages get none. */
import { isControl, lastOffset, readBatchHeader, splitBatches } from "../../core/record/batch.ts";
import { type Calls, METHODS } from "../../gen/ottla.api.js";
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

const REQUESTS: Texts<"request"> = {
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
  const describe = (side === "request" ? REQUESTS : RESPONSES)[call.method];
  if (describe === undefined) return undefined;
  // The generated types show only the direction that a client needs.
  const codec = METHODS[call.method][side] as { decode(bytes: Uint8Array): unknown };
  const message = codec.decode(bytes);
  return { message, text: describe(message as never, call).join(" and ") };
}

function range(first: number, last: number): string {
  return first === last ? `offset ${first}` : `offsets ${first} to ${last}`;
}
