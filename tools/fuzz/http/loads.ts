/** Costly input that is not in a request: stored records, schemas and filters, and clients that stall. */

import { setTimeout as sleep } from "node:timers/promises";
import { gzipSync } from "node:zlib";
import { BATCH_HEADER_BYTES } from "../../../src/core/record/batch.ts";
import { ottla } from "../../../src/gen/ottla.js";
import { frame } from "../../../src/schema/framing.ts";
import { eventually } from "../../support/eventually.ts";
import { rawBatch } from "../../support/raw-client.ts";
import { RawKafkaClient } from "../../support/raw-kafka-client.ts";
import { RUNAWAY_FILTER } from "../../support/runaway-filter.ts";
import { batchOf, emptyRecords, withHeaders } from "../cost/batches.ts";
import { grpcCall, grpcFrame, grpcSession } from "../cost/senders.ts";
import type { Target } from "../cost/target.ts";
import { ask, type HttpRequest, head, JSON_TYPE, must, stalled } from "./client.ts";

/** Prepares its topic, and returns what is measured. That returns the outcome of each request. */
export type Load = (target: Target, topic: string) => Promise<() => Promise<readonly string[]>>;

const { v1 } = ottla;
const MB = 1_000_000;
const GZIP = 1;
/** Kafka's error codes for a topic that has just been created. */
const NO_LEADER_YET = [3, 5, 6];
/** Long enough for the broker to count a client as stalled. */
const STALL_MS = 4_000;
const JSON_BODY = `content-type: ${JSON_TYPE}`;

const list = <Item>(length: number, make: (index: number) => Item): Item[] =>
  Array.from({ length }, (_, index) => make(index));
const recordsPath = (topic: string): string => `/api/v1/topics/${topic}/records`;
const gzipped = (section: Uint8Array, count: number): Uint8Array =>
  batchOf(gzipSync(section), count, GZIP);
const ofValues = (count: number, value: string): Uint8Array =>
  gzipped(rawBatch(list(count, () => ({ value }))).subarray(BATCH_HEADER_BYTES), count);

/** Batches that are costly to read. */
const STORED: Readonly<Record<string, () => readonly Uint8Array[]>> = {
  "a batch of 60 MB": () => [ofValues(600, "a".repeat(100_000))],
  "many batches of 4 MB": () => Array(40).fill(ofValues(40, "\u0001".repeat(100_000))),
  "millions of records": () => [gzipped(emptyRecords(3 * MB), 3 * MB)],
  "millions of headers": () => [
    gzipped(Buffer.concat(list(400, (index) => withHeaders(index, 65_000))), 400),
  ],
  "a value of 30 MB to escape": () => [ofValues(1, "\u0001".repeat(30 * MB))],
  "a value of 30 MB of JSON": () => [ofValues(1, `[${"{} ,".repeat(7.5 * MB)}{}]`)],
  "uncompressed batches of 14 MB": () => Array(3).fill(rawBatch([{ value: "a".repeat(14 * MB) }])),
};

/** Ways to read a topic. */
const READERS: Readonly<
  Record<string, (target: Target, topic: string) => Promise<readonly string[]>>
> = {
  pages: (target, topic) =>
    askAll(target, 32, (index) => {
      const query = ["limit=1", "limit=10000", "last=100", "filter=text%3D%3D''"][index % 4];
      return { line: `GET ${recordsPath(topic)}?${query}` };
    }),
  "REST Proxy reads": (target, topic) =>
    askAll(target, 16, (index) => ({
      line: `GET /topics/${topic}/partitions/0/records?offset=0`,
      headers: { accept: `application/vnd.kafka.${index % 2 ? "json" : "binary"}.v2+json` },
    })),
  "tails that never read": (target, topic) => {
    const request = head(`GET ${recordsPath(topic)}?from=beginning`, "accept: text/event-stream");
    const sockets = list(128, () => stalled(target.httpPort, request));
    return besides(sockets, target, { line: `GET ${recordsPath(topic)}?limit=1` });
  },
  "gRPC readers that never read": async (target, topic) => {
    const sessions = list(128, (index) => {
      const session = grpcSession(target.grpcPort);
      const start = { groupId: `${topic}-${index}`, topics: [topic], fromBeginning: true };
      const [method, request] =
        index % 2 === 0
          ? ["Records/Read", v1.ReadRequest.encode({ topic, follow: index % 4 === 0 })]
          : ["Records/Subscribe", v1.SubscribeRequest.encode({ start })];
      grpcCall(session, method).pause().write(grpcFrame(request.finish()));
      return session;
    });
    return await besides(sessions, target, { line: `GET ${recordsPath(topic)}?limit=1` });
  },
};

const AVRO_LIST = (field: object): string =>
  JSON.stringify({ type: "array", items: { type: "record", name: "R", fields: [field] } });

export const LOADS: Readonly<Record<string, Load>> = {
  ...Object.fromEntries(
    Object.entries(STORED).flatMap(([stored, batches]) =>
      Object.entries(READERS).map(([reader, read]): [string, Load] => [
        `${stored}: ${reader}`,
        async (target, topic) => {
          await store(target, topic, batches());
          return () => read(target, topic);
        },
      ]),
    ),
  ),

  "tiny values that decode to huge JSON": async (target, topic) => {
    const id = await register(target, topic, AVRO_LIST({ name: "a".repeat(2_000), type: "null" }));
    // Each is a list of 500, 8,000, 60,000 or 100,000 records that take no bytes.
    const values = ["e80700", "807d00", "c0a90700", "c09a0c00"].map((hex) => {
      const value = frame(id, Buffer.from(hex, "hex")).toString("base64");
      return { value, valueEncoding: "base64" };
    });
    const body = JSON.stringify([...values, ...list(200, () => values[0])]);
    await must(target.httpPort, { line: `POST ${recordsPath(topic)}`, body });
    return () =>
      askAll(target, 16, (index) => ({ line: `GET ${recordsPath(topic)}?offset=${index % 8}` }));
  },

  "tiny JSON that encodes to huge values": async (target, topic) => {
    const field = { name: "a", type: "string", default: "a".repeat(100_000) };
    await register(target, topic, AVRO_LIST(field));
    const bodies = [list(10_000, () => ({ value: [{}] })), { value: list(20_000, () => ({})) }];
    const line = `POST ${recordsPath(topic)}?valueSubject=${topic}`;
    return () => askAll(target, 8, (index) => ({ line, body: JSON.stringify(bodies[index % 2]) }));
  },

  "lists of large schemas": async (target, topic) => {
    for (let index = 0; index < 60; index++) {
      const schema = JSON.stringify({
        type: "fixed",
        name: `F${index}`,
        size: 1,
        doc: "a".repeat(MB),
      });
      await register(target, `${topic}-${index}`, schema);
    }
    return () => askAll(target, 16, () => ({ line: "GET /schemas" }));
  },

  "costly filters": async (target, topic) => {
    await store(target, topic, [rawBatch([{ value: `${"a".repeat(40)}!` }])]);
    const read = (filter: string) =>
      `GET ${recordsPath(topic)}?filter=${encodeURIComponent(filter)}`;
    const doubled = `cel.bind(a, text + text, ${"cel.bind(a, a + a, ".repeat(22)}size(bytes(a)) < 0${")".repeat(23)}`;
    const filters = [RUNAWAY_FILTER, doubled];
    return () => {
      const sockets = list(60, (index) =>
        stalled(target.httpPort, head(read(filters[index % 2] ?? ""))),
      );
      return besides(sockets, target, { line: read("true") });
    };
  },

  "many requests of tiny records": async (target, topic) => {
    const body = JSON.stringify(list(50_000, () => ({ value: 0 })));
    return () => askAll(target, 100, () => ({ line: `POST ${recordsPath(topic)}`, body }));
  },

  "senders that stall": async (target, topic) => {
    const line = `POST ${recordsPath(topic)}`;
    const start = [head(line, JSON_BODY, `content-length: ${8 * MB}`), Buffer.alloc(7 * MB, " ")];
    return () => {
      const sockets = list(500, (index) =>
        stalled(target.httpPort, ...start.slice(0, index < 20 ? 2 : 1)),
      );
      return besides(sockets, target, { line, body: `{"value":"${"a".repeat(MB / 2)}"}` });
    };
  },

  "bodies in chunks of one byte": async (target, topic) => {
    const chunks = Buffer.alloc(12 * MB, "1\r\n \r\n");
    const lines = [`POST ${recordsPath(topic)}`, "POST /none", "GET /health/live", "GET /api/v1"];
    return () => {
      const sockets = list(40, (index) =>
        stalled(
          target.httpPort,
          head(lines[index % 4] ?? "", JSON_BODY, "transfer-encoding: chunked"),
          chunks,
        ),
      );
      return besides(sockets, target, { line: "GET /api/v1" });
    };
  },

  "pipelined requests that are never read": async (target) => {
    const lines = [
      "GET /metrics",
      "GET /api/v1/openapi.json",
      "GET /console/",
      "GET /api/v1/topics",
    ];
    return () => {
      const sockets = list(400, (index) =>
        stalled(target.httpPort, head(lines[index % 4] ?? "").repeat(index % 8 < 4 ? 30 : 5_000)),
      );
      return besides(sockets, target, { line: "GET /health/live" });
    };
  },
};

function askAll(
  { httpPort }: Target,
  count: number,
  request: (index: number) => HttpRequest,
): Promise<readonly string[]> {
  return Promise.all(list(count, async (index) => (await ask(httpPort, request(index))).outcome));
}

/** The outcome of an ordinary request beside clients that have stalled. */
async function besides(
  clients: readonly { destroy(): void }[],
  target: Target,
  request: HttpRequest,
): Promise<readonly string[]> {
  await sleep(STALL_MS);
  const outcomes = await askAll(target, 1, () => request);
  for (const client of clients) client.destroy();
  return outcomes;
}

export async function store(
  { kafkaPort }: Target,
  name: string,
  batches: readonly Uint8Array[],
): Promise<void> {
  const client = new RawKafkaClient(kafkaPort);
  try {
    for (const records of batches) {
      const topicData = [{ name, topicId: "", partitionData: [{ index: 0, records }] }];
      await eventually(`topic ${name} takes a batch`, async () => {
        const { responses } = await client.ask("Produce", 7, {
          acks: -1,
          timeoutMs: 120_000,
          topicData,
        });
        const { errorCode = -1 } = responses[0]?.partitionResponses[0] ?? {};
        if (errorCode === 0 || NO_LEADER_YET.includes(errorCode)) return errorCode === 0;
        throw new Error(`topic ${name} refused a batch with error ${errorCode}`);
      });
    }
  } finally {
    client.close();
  }
}

async function register({ httpPort }: Target, subject: string, schema: string): Promise<number> {
  const request = { line: `POST /subjects/${subject}/versions`, body: JSON.stringify({ schema }) };
  return Number(/"id":(\d+)/.exec(await must(httpPort, request))?.[1]);
}
