/** Events, logs, metrics and spans of clients on brokers in memory. */
import { subscribe, unsubscribe } from "node:diagnostics_channel";
import * as openTelemetry from "@opentelemetry/api";
import { AsyncLocalStorageContextManager } from "@opentelemetry/context-async-hooks";
import { W3CTraceContextPropagator } from "@opentelemetry/core";
import {
  InMemorySpanExporter,
  SimpleSpanProcessor,
  TracerProvider,
} from "@opentelemetry/sdk-trace";
import { pino } from "pino";
import promClient from "prom-client";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { systemClock } from "../../../src/adapters/system/system-clock.ts";
import {
  Admin,
  type ClientErrorEvent,
  type ClientOptions,
  Consumer,
  Producer,
} from "../../../src/client/index.ts";
import { CLIENT_METRICS } from "../../../src/client/observability/metrics.ts";
import { textOf } from "../../tidy/source-files.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const RECORD = { topic: "orders", partition: 0, value: "paid" };
let brokers: MemoryCluster;
let aheadMs: number;
let clients: { close(options: { timeoutMs: number }): Promise<void> }[];

beforeEach(() => {
  brokers = new MemoryCluster();
  brokers.createTopic("orders", 2);
  aheadMs = 0;
  clients = [];
});

afterEach(async () => {
  await Promise.all(clients.map((client) => client.close({ timeoutMs: 0 })));
  vi.restoreAllMocks();
});

function optionsWith(more: Partial<ClientOptions>): ClientOptions {
  const clock = { ...systemClock, monotonicMs: () => systemClock.monotonicMs() + aheadMs };
  const { bootstrapServers } = brokers;
  return { bootstrapServers, environment: { transport: brokers, clock }, ...more };
}

function newProducer(more: Partial<ClientOptions> & { maxBlockMs?: number } = {}): Producer {
  const producer = new Producer(optionsWith(more));
  clients.push(producer);
  return producer;
}

async function newConsumer(more: Partial<ClientOptions> = {}): Promise<Consumer> {
  const consumer = new Consumer(optionsWith(more));
  clients.push(consumer);
  await consumer.assign([{ topic: "orders", partition: 0 }]);
  return consumer;
}

describe("status", () => {
  it("is healthy after a long idle time, and unhealthy once closed", async () => {
    const producer = newProducer();
    expect(producer.status()).toMatchObject({ healthy: true, lastContactAt: null });
    await producer.send(RECORD);
    aheadMs += 3_600_000;
    expect(producer.status()).toMatchObject({ healthy: true, lastContactAt: expect.any(Number) });
    await producer.close();
    expect(producer.status()).toMatchObject({ healthy: false, problems: ["the client is closed"] });
  });

  it("stays healthy when one of several brokers dies behind an idle producer", async () => {
    const producer = newProducer();
    await producer.send(RECORD);
    brokers.kill(1);
    aheadMs += 60_000;
    expect(producer.status().healthy).toBe(true);
  });

  it("shows the records that a frozen leader has not acknowledged", async () => {
    const producer = newProducer();
    await producer.send(RECORD);
    brokers.frozen.add(1);
    producer.sendBatch("orders", [RECORD, RECORD]).catch(() => undefined);
    aheadMs += 500;
    const status = producer.status();
    expect(status.pendingRecords).toBe(2);
    expect(status.oldestPendingMs).toBeGreaterThanOrEqual(500);
    expect(status.bufferedBytes).toBeGreaterThan(0);
  });

  it("follows the lag of a paused partition", async () => {
    const consumer = await newConsumer();
    consumer.pause(consumer.assignment());
    await newProducer().sendBatch("orders", [RECORD, RECORD, RECORD]);
    await expect
      .poll(() => consumer.status().partitions)
      .toEqual([
        { topic: "orders", partition: 0, position: 0, highWatermark: 3, lag: 3, paused: true },
      ]);
    expect(consumer.status()).toMatchObject({ healthy: true, lag: 3 });
  });

  it("names a partition whose leader is frozen while other brokers answer", async () => {
    const consumer = await newConsumer();
    brokers.frozen.add(1);
    await expect
      .poll(() => consumer.status({ unhealthyAfterMs: 50 }).problems)
      .toEqual([expect.stringContaining("no leader of orders-0 has answered")]);
  });

  it("names a partition that has stopped, and emits its error once", async () => {
    const options = { autoOffsetReset: "none" } as Partial<ClientOptions>;
    const consumer = await newConsumer(options);
    const events: ClientErrorEvent[] = [];
    consumer.on("error", (event) => events.push(event));
    consumer.seek({ topic: "orders", partition: 0, offset: 99 });
    await expect
      .poll(() => consumer.status().problems)
      .toEqual([expect.stringContaining("orders-0 has stopped")]);
    consumer.resume(consumer.assignment());
    await consumer.endOffsets(consumer.assignment());
    await expect
      .poll(() => events)
      .toMatchObject([{ operation: "fetch", error: { code: "OFFSET_OUT_OF_RANGE" } }]);
  });
});

describe("events", () => {
  it("reach listeners, the channel and a pino logger", async () => {
    const lines: unknown[] = [];
    const published: unknown[] = [];
    const heard: unknown[] = [];
    const subscriber = (event: unknown) => published.push(event);
    subscribe("ottla:error", subscriber);
    const producer = newProducer({
      logger: pino({ level: "error" }, { write: (line) => lines.push(JSON.parse(line)) }),
    });
    producer.on("error", (event) => heard.push(event));
    producer.on("error", () => heard.push("removed"))();
    brokers.refusals.push("INVALID_RECORD");
    await expect(producer.send(RECORD)).rejects.toMatchObject({ code: "INVALID_RECORD" });
    unsubscribe("ottla:error", subscriber);
    const fields = { client: "producer", operation: "produce", topic: "orders", partition: 0 };
    expect(heard).toMatchObject([{ ...fields, error: { code: "INVALID_RECORD" } }]);
    expect(published).toEqual(heard);
    expect(lines).toMatchObject([
      { ...fields, msg: "failed to send records", err: { code: "INVALID_RECORD" } },
    ]);
  });

  it("report a send that fails before it joins a batch", async () => {
    const producer = newProducer({ maxBlockMs: 20 });
    const heard: unknown[] = [];
    producer.on("error", (event) => heard.push(event));
    const error = await producer.send({ topic: "missing", value: "" }).catch((thrown) => thrown);
    await expect
      .poll(() => heard)
      .toMatchObject([{ operation: "produce", topic: "missing", error }]);
  });

  it("survive listeners that throw or reject, with one warning", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    const producer = newProducer();
    const last = vi.fn();
    producer.on("connection", () => {
      throw new Error("broken");
    });
    producer.on("connection", () => Promise.reject(new Error("broken")));
    producer.on("connection", last);
    expect(await producer.send(RECORD)).toMatchObject({ offset: 0 });
    expect(last).toHaveBeenCalled();
    expect(warn.mock.calls).toEqual([
      ["the producer's connection listener threw: broken", "OttlaWarning"],
    ]);
  });

  it("survive a logger that throws", async () => {
    const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
    const fail = () => {
      throw new Error("disk full");
    };
    const producer = newProducer({ logger: { debug: fail, info: fail, warn: fail, error: fail } });
    expect(await producer.send(RECORD)).toMatchObject({ offset: 0 });
    expect(warn).toHaveBeenCalledOnce();
  });

  it.each<[string, () => unknown]>([
    ["logger", () => newProducer({ logger: (() => undefined) as never })],
    ["logger", () => newProducer({ logger: null as never })],
    ["metrics", () => newProducer({ metrics: true as never })],
    ["metrics", () => newProducer({ metrics: new promClient.Registry() as never })],
    ["metrics.registry", () => newProducer({ metrics: { promClient, registry: {} as never } })],
    ["openTelemetry", () => newProducer({ openTelemetry: true as never })],
    ["event", () => newProducer().on("rebalance" as never, () => undefined)],
    ["listener", () => newProducer().on("error", undefined as never)],
    ["unhealthyAfterMs", () => newProducer().status({ unhealthyAfterMs: 0 })],
  ])("a bad %s is rejected by name", (field, call) => {
    expect(call).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT", field }));
  });
});

describe("metrics", () => {
  it("of several clients share a registry and leave it on close", async () => {
    const registry = new promClient.Registry();
    const metrics = { promClient, registry };
    const [first, second] = [newProducer({ metrics }), newProducer({ metrics })];
    const admin = new Admin(optionsWith({ metrics }));
    await first.sendBatch("orders", [RECORD, RECORD]);
    await second.send(RECORD);
    const consumer = await newConsumer({ metrics });
    const labels = (client: string) => `client="${client}",client_id="ottla",topic="orders"`;
    await expect
      .poll(() => registry.metrics())
      .toContain(`fetched_records_total{${labels("consumer-1")}} 3`);
    const text = await registry.metrics();
    expect(text).toContain(`produced_records_total{${labels("producer-1")}} 2`);
    expect(text).toContain(`produced_records_total{${labels("producer-2")}} 1`);
    expect(text).toContain(`produce_duration_seconds_count{${labels("producer-2")}} 1`);
    expect(text).toContain(`lag_records{${labels("consumer-1")},partition="0"} 3`);
    expect(text).toContain('healthy{client="admin-1",client_id="ottla"} 1');
    await first.close();
    expect(await registry.metrics()).not.toContain("producer-1");
    expect(await registry.metrics()).toContain("producer-2");
    await Promise.all([second.close(), consumer.close(), admin.close()]);
    expect(registry.getMetricsAsArray()).toEqual([]);
  });

  it("are not left behind by a constructor that throws", () => {
    const registry = new promClient.Registry();
    expect(() => newProducer({ metrics: { promClient, registry }, maxBlockMs: -1 })).toThrow();
    expect(registry.getMetricsAsArray()).toEqual([]);
    new promClient.Gauge({ name: "ottla_client_healthy", help: "Taken.", registers: [registry] });
    expect(() => newProducer({ metrics: { promClient, registry } })).toThrow(
      /ottla_client_healthy/,
    );
  });

  it("are all in the docs", () => {
    const rows = textOf("docs/sdk-observability.md").matchAll(/^\| `(ottla_\w+)` \| (\w+)/gm);
    expect([...rows].map(([, name, type]) => [name, type])).toEqual(
      Object.entries(CLIENT_METRICS).map(([name, { type }]) => [name, type.toLowerCase()]),
    );
  });
});

describe("tracing", () => {
  const exporter = new InMemorySpanExporter();
  const { context, propagation, SpanKind, SpanStatusCode, trace } = openTelemetry;
  trace.setGlobalTracerProvider(
    new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] }),
  );
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  propagation.setGlobalPropagator(new W3CTraceContextPropagator());
  const spans = (name: string) => exporter.getFinishedSpans().filter((span) => span.name === name);
  const idOf = (span: { spanContext(): { spanId: string } } | undefined) =>
    span?.spanContext().spanId;
  beforeEach(() => exporter.reset());

  it("continues the sender's trace in the handler", async () => {
    const producer = newProducer({ openTelemetry });
    const request = trace.getTracer("test").startSpan("request");
    await context.with(trace.setSpan(context.active(), request), () => producer.send(RECORD));
    const consumer = await newConsumer({ openTelemetry });
    const stop = new AbortController();
    let active: openTelemetry.Span | undefined;
    const eachMessage = async () => {
      await Promise.resolve();
      active = trace.getActiveSpan();
      stop.abort();
    };
    await consumer.run({ eachMessage, onError: () => undefined, signal: stop.signal });
    const [[sent], [processed]] = [spans("send orders"), spans("process orders")];
    const attributes = {
      "messaging.system": "kafka",
      "messaging.destination.name": "orders",
      "messaging.destination.partition.id": "0",
      "messaging.kafka.offset": 0,
    };
    expect(sent).toMatchObject({
      kind: SpanKind.PRODUCER,
      attributes,
      parentSpanContext: request.spanContext(),
    });
    expect(processed).toMatchObject({
      kind: SpanKind.CONSUMER,
      attributes,
      parentSpanContext: { spanId: idOf(sent) },
    });
    expect(idOf(active)).toBe(idOf(processed));
  });

  it.each([
    ["an object", Object.freeze({ source: "web", traceparent: "old" })],
    [
      "an array",
      Object.freeze([
        { key: "source", value: "web" },
        { key: "traceparent", value: "old" },
      ]),
    ],
    [
      "a Map",
      new Map([
        ["source", "web"],
        ["traceparent", "old"],
      ]),
    ],
  ])("keeps headers given as %s and replaces a forwarded trace header", async (_, headers) => {
    await newProducer({ openTelemetry }).send(Object.freeze({ ...RECORD, headers }));
    const consumer = await newConsumer({ openTelemetry });
    const { value: message } = await consumer.messages().next();
    const sentId = idOf(spans("send orders")[0]) as string;
    expect(
      message.headers.map(({ key, value }: { key: string; value: Buffer }) => [key, String(value)]),
    ).toEqual([
      ["source", "web"],
      ["traceparent", expect.stringContaining(sentId)],
    ]);
    expect(await consumer.trace(message, () => "result")).toBe("result");
    expect(spans("process orders")).toMatchObject([{ parentSpanContext: { spanId: sentId } }]);
  });

  it("links a batch to each send, and marks failures", async () => {
    const producer = newProducer({ openTelemetry });
    await Promise.all([producer.sendBatch("orders", [RECORD, RECORD]), producer.send(RECORD)]);
    const consumer = await newConsumer({ openTelemetry });
    const heard: unknown[] = [];
    consumer.on("error", (event) => heard.push(event));
    const stop = new AbortController();
    const error = new RangeError("too much");
    await consumer.run({
      eachBatch: () => Promise.reject(error),
      onError: () => stop.abort(),
      signal: stop.signal,
    });
    const [processed] = spans("process orders");
    expect(new Set(processed?.links.map((link) => link.context.spanId))).toEqual(
      new Set(spans("send orders").map(idOf)),
    );
    expect(processed).toMatchObject({
      status: { code: SpanStatusCode.ERROR },
      attributes: { "error.type": "RangeError", "messaging.batch.message_count": 3 },
    });
    expect(heard).toMatchObject([{ operation: "process", error, topic: "orders", offset: 0 }]);
    await expect(producer.send({ ...RECORD, partition: -1 })).rejects.toThrow("partition");
    expect(spans("send orders").at(-1)?.attributes["error.type"]).toBe("INVALID_ARGUMENT");
  });

  it("gives each attempt a span, and leaves a dead letter in its trace", async () => {
    brokers.createTopic("failed", 1);
    class Order {
      readonly topic = "orders";
      readonly partition = 0;
      readonly #state = "paid";
      get value(): string {
        return this.#state;
      }
    }
    await newProducer({ openTelemetry }).send(new Order());
    const consumer = await newConsumer({ openTelemetry });
    const heard: unknown[] = [];
    consumer.on("error", (event) => heard.push(event));
    const stop = new AbortController();
    const error = new Error("declined");
    await consumer.run({
      eachMessage: () => Promise.reject(error),
      onError: () => stop.abort(),
      retry: { attempts: 2, backoffMs: 0 },
      deadLetter: { topic: "failed", onSent: () => stop.abort() },
      signal: stop.signal,
    });
    expect(spans("process orders")).toHaveLength(2);
    expect(heard).toMatchObject([{ operation: "dead-letter", error, topic: "orders", offset: 0 }]);
    await consumer.assign([{ topic: "failed", partition: 0 }]);
    const { value: letter } = await consumer.messages().next();
    expect(String(letter.value)).toBe("paid");
    expect(String(letter.headers[0].value)).toContain(idOf(spans("send orders")[0]));
  });

  it("adds no header and no span unless it is switched on", async () => {
    await newProducer().send(RECORD);
    const { value: message } = await (await newConsumer()).messages().next();
    expect([message.headers, exporter.getFinishedSpans()]).toEqual([[], []]);
  });
});
