/** OpenTelemetry spans that follow the messaging conventions, and trace context in record headers. */
import { errorType } from "./events.ts";
import type { OpenTelemetryApi } from "./options.ts";

type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;
type Carrier = Record<string, string>;

interface Span {
  setAttributes(attributes: Attributes): void;
  setStatus(status: { readonly code: number; readonly message: string }): void;
  recordException(error: Error | string): void;
  end(): void;
}

interface Tracer {
  startSpan(name: string, options: object, context: unknown): Span;
}

export interface TracedMessage {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

/** The values of OpenTelemetry's `SpanKind` and `SpanStatusCode`. */
const KINDS = { send: 3, process: 4 } as const;
const STATUS_ERROR = 2;
/** OpenTelemetry's default limit of links per span. */
const MAX_LINKS = 128;

export class Tracing {
  readonly #api: OpenTelemetryApi;
  readonly #tracer: Tracer;
  readonly #common: Attributes;

  constructor(api: OpenTelemetryApi, clientId: string, groupId: string | undefined) {
    this.#api = api;
    this.#tracer = api.trace.getTracer("ottla") as Tracer;
    this.#common = {
      // Backends recognise this system, and Ottla's topics, partitions and offsets are Kafka's.
      "messaging.system": "kafka",
      "messaging.client.id": clientId,
      ...(groupId === undefined ? {} : { "messaging.consumer.group.name": groupId }),
    };
  }

  /** Runs `send` in a producer span. `send` gets the headers that carry the span's context. */
  async send<Result>(
    topic: string,
    send: (headers: Carrier) => Promise<Result>,
    describe: (result: Result) => Attributes,
  ): Promise<Result> {
    const { context, propagation, trace } = this.#api;
    const parent = context.active();
    const span = this.#start("send", topic, parent, {}, []);
    const headers: Carrier = {};
    propagation.inject(trace.setSpan(parent, span), headers);
    // The span is not made active: the producer's timers and streams would inherit it.
    return await inSpan(span, async () => {
      const result = await send(headers);
      span.setAttributes(describe(result));
      return result;
    });
  }

  /** Runs a transaction in a span. `work` gets a function that makes the span active for a call. */
  transaction<Result>(
    transactionalId: string,
    work: (activate: <Value>(call: () => Value) => Value) => Result,
  ): Promise<Awaited<Result>> {
    const { context, trace } = this.#api;
    const parent = context.active();
    const attributes = { ...this.#common, "messaging.kafka.transactional.id": transactionalId };
    const span = this.#tracer.startSpan("transaction", { attributes }, parent);
    const active = trace.setSpan(parent, span);
    return inSpan(span, () =>
      work(<Value>(call: () => Value) => context.with(active, call) as Value),
    );
  }

  /** Runs `handler` in a consumer span that continues the trace of the message's producer. */
  process<Result>(message: TracedMessage, handler: () => Result): Promise<Awaited<Result>> {
    const parent = this.#extract(message);
    const attributes = placeOf(message);
    const span = this.#start("process", message.topic, parent, attributes, this.#linksTo(parent));
    return this.#run(span, parent, handler);
  }

  /** A span has only one parent, so a batch's span starts a trace and links to its producers. */
  processBatch<Result>(
    batch: {
      readonly topic: string;
      /** A queue's batch has none, because it can span partitions. */
      readonly partition?: number;
      readonly messages: readonly TracedMessage[];
    },
    handler: () => Result,
  ): Promise<Awaited<Result>> {
    const links = new Map<string, object>();
    for (const message of batch.messages) {
      if (links.size === MAX_LINKS) break;
      for (const link of this.#linksTo(this.#extract(message)))
        links.set(link.context.spanId, link);
    }
    const attributes = {
      ...(batch.partition !== undefined && {
        "messaging.destination.partition.id": String(batch.partition),
      }),
      "messaging.batch.message_count": batch.messages.length,
    };
    const root = this.#api.ROOT_CONTEXT;
    const span = this.#start("process", batch.topic, root, attributes, [...links.values()]);
    return this.#run(span, root, handler);
  }

  #run<Result>(span: Span, parent: unknown, handler: () => Result): Promise<Awaited<Result>> {
    const { context, trace } = this.#api;
    return inSpan(span, () => context.with(trace.setSpan(parent, span), handler) as Result);
  }

  #start(
    operation: keyof typeof KINDS,
    topic: string,
    parent: unknown,
    more: Attributes,
    links: readonly object[],
  ): Span {
    const attributes = {
      ...this.#common,
      "messaging.operation.name": operation,
      "messaging.operation.type": operation,
      "messaging.destination.name": topic,
      ...more,
    };
    const options = { kind: KINDS[operation], attributes, links };
    return this.#tracer.startSpan(`${operation} ${topic}`, options, parent);
  }

  /** Starts from the root context, or a message without a trace would join the trace that called `run`. */
  #extract({ headers }: TracedMessage): unknown {
    const { propagation, ROOT_CONTEXT } = this.#api;
    if (headers.length === 0) return ROOT_CONTEXT;
    const carrier = Object.fromEntries(headers.map(({ key, value }) => [key, value?.toString()]));
    return propagation.extract(ROOT_CONTEXT, carrier);
  }

  #linksTo(remote: unknown): { readonly context: { readonly spanId: string } }[] {
    const context = this.#api.trace.getSpanContext(remote);
    return context === undefined ? [] : [{ context: context as { readonly spanId: string } }];
  }
}

export function placeOf(record: {
  readonly partition: number;
  readonly offset: number;
}): Attributes {
  return {
    "messaging.destination.partition.id": String(record.partition),
    ...(record.offset < 0 ? {} : { "messaging.kafka.offset": record.offset }),
  };
}

async function inSpan<Result>(span: Span, work: () => Result): Promise<Awaited<Result>> {
  try {
    return await work();
  } catch (error) {
    const type = errorType(error);
    span.recordException(error instanceof Error || typeof error === "string" ? error : type);
    span.setAttributes({ "error.type": type });
    span.setStatus({ code: STATUS_ERROR, message: error instanceof Error ? error.message : type });
    throw error;
  } finally {
    span.end();
  }
}
