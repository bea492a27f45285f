/**
 * A read position in the decoded records of one partition. Iterators share one cursor; each
 * concurrent worker has its own. Decoding never moves the partition's position; only delivery does.
 */
import type { OttlaError } from "../../core/model/errors.ts";
import { lastOffset } from "../../core/record/batch.ts";
import type { ReadyBatch } from "./core/fetch-buffer.ts";
import type { Message, RecordSource } from "./core/messages.ts";
import type { PartitionState } from "./core/partition-state.ts";
import type { DecodedMessages } from "./decoding.ts";

/** Consecutive messages of one stored batch, or one failure. It has neither if nothing is left. */
export interface Span<Key, Value> {
  readonly ready: ReadyBatch;
  /** Empty if the batch was not decoded. */
  readonly sources: readonly RecordSource[];
  readonly messages: readonly Message<Key, Value>[];
  /** Index of the next message to deliver. */
  index: number;
  /** A record that a deserializer failed on, or a batch that cannot be read. */
  readonly failure: OttlaError | undefined;
  /** The partition's position after this span. */
  readonly end: number;
}

export interface BatchLimits {
  readonly maxMessages: number;
  readonly maxBytes: number;
  readonly maxWaitMs: number;
}

export class Cursor<Key, Value> {
  /** Decoded and not delivered yet, in order. */
  spans: Span<Key, Value>[] = [];
  /** Batches that follow the spans. They have left the fetch buffer and are not decoded yet. */
  undecoded: ReadyBatch[] = [];
  loading: Promise<void> | undefined;
  /** The partition that this cursor has claimed. No other cursor takes its batches. */
  claim: PartitionState | undefined;
  closed = false;
  /** While this returns false, the cursor takes no batch from the fetch buffer. */
  readonly wantsBatch: () => boolean;

  constructor(wantsBatch: () => boolean = () => true) {
    this.wantsBatch = wantsBatch;
  }

  /** Returns the next span to deliver, unless a seek or a pause has made it stale. */
  head(): Span<Key, Value> | undefined {
    for (;;) {
      const span = this.spans[0];
      if (span === undefined) return undefined;
      if (isStale(span.ready)) this.clear();
      else if (span.messages.length > 0 || span.failure !== undefined) return span;
      else this.finish(span);
    }
  }

  /** Moves the partition's position past the first span. */
  finish({ end, ready }: Span<Key, Value>): void {
    ready.state.position = end;
    ready.state.consumedEpoch = ready.batch.header.leaderEpoch;
    this.spans.shift();
  }

  clear(): void {
    this.spans = [];
    this.undecoded = [];
  }
}

export function isStale({ state, version }: ReadyBatch): boolean {
  return state.version !== version;
}

/** What a batch may still take before it reaches a limit. */
export class BatchSpace {
  messages: number;
  bytes: number;

  constructor({ maxBytes, maxMessages }: BatchLimits, spans: readonly Span<unknown, unknown>[]) {
    this.messages = maxMessages;
    this.bytes = maxBytes;
    for (const span of spans) this.add(span);
  }

  get isFull(): boolean {
    return this.messages <= 0 || this.bytes <= 0;
  }

  add({ failure, index, messages, sources }: Span<unknown, unknown>): void {
    // A batch ends before a failure.
    this.messages = failure === undefined ? this.messages - (messages.length - index) : 0;
    this.bytes -= sources[0]?.section.length ?? 0;
  }
}

/** A batch without messages: a control batch, or one that cannot be read. */
export function emptySpan<Key, Value>(ready: ReadyBatch, failure?: OttlaError): Span<Key, Value> {
  const end = lastOffset(ready.batch.header) + 1;
  return { ready, sources: [], messages: [], index: 0, failure, end };
}

/** Splits a decoded batch at the records that a deserializer failed on. */
export function spansOf<Key, Value>(
  ready: ReadyBatch,
  source: RecordSource,
  { failures, messages: all }: DecodedMessages<Key, Value>,
): Span<Key, Value>[] {
  const spans: Span<Key, Value>[] = [];
  const sources = [source];
  const add = (messages: Message<Key, Value>[], end: number, failure?: OttlaError): void => {
    spans.push({ ready, sources, messages, index: 0, failure, end });
  };
  let from = 0;
  for (const { error, index } of failures.toSorted((a, b) => a.index - b.index)) {
    if (index > from) add(all.slice(from, index), error.offset);
    add([], error.offset + 1, error);
    from = index + 1;
  }
  add(from === 0 ? all : all.slice(from), lastOffset(source.header) + 1);
  return spans;
}
