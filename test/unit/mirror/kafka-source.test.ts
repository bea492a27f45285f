/** The source's client against scripted brokers, in virtual time. */
import { expect, it } from "vitest";
import { concatBytes, EMPTY_BYTES, equalBytes } from "../../../src/core/base/bytes.ts";
import { API_NAMES, APIS, type ApiName } from "../../../src/core/kafka-wire/api-keys.ts";
import {
  decodeRequestHeader,
  encodeResponse,
  type ResponseInputs,
} from "../../../src/core/kafka-wire/messages.ts";
import { ZERO_UUID } from "../../../src/core/kafka-wire/reader.ts";
import { kafkaSource } from "../../../src/mirror/source/kafka-source.ts";
import type { FetchedRecords } from "../../../src/mirror/source/source.ts";
import type { ByteStream } from "../../../src/ports/byte-streams.ts";
import type { Timers } from "../../../src/ports/clock.ts";
import { VirtualTime } from "../../support/virtual-time.ts";

const ID = "Va3DzuUnSPF_REUaKx2rPw";
const POSITION = {
  topic: "t",
  topicId: ID,
  partition: 0,
  leaderEpoch: 0,
  offset: 0,
  lastFetchedEpoch: -1,
  maxBytes: 1,
};
const CHUNK_BYTES = 65_536;

function world() {
  const time = new VirtualTime();
  const state = {
    /** The cluster id at each host. Other hosts are silent. */
    hosts: { bootstrap: "A", one: "A" } as Record<string, string>,
    advertised: "one",
    topicId: ID,
    versions: {} as Partial<Record<ApiName, number>>,
    records: EMPTY_BYTES,
    throttleTimeMs: 0,
    sessionLifetimeMs: 0,
    fetchDelayMs: 1,
    /** The time that each further chunk of a response takes. */
    chunkMs: 0,
    openCount: 0,
    inPlaceBytes: 0,
  };
  const requests: { api: ApiName; host: string; atMs: number }[] = [];
  const responses = (clusterId: string): Partial<ResponseInputs> => {
    const { records, sessionLifetimeMs, throttleTimeMs, topicId } = state;
    const partition = { errorCode: 0, partitionIndex: 0 };
    const apiKeys = API_NAMES.map((api) => ({
      apiKey: APIS[api].key,
      minVersion: 0,
      maxVersion: state.versions[api] ?? 99,
    }));
    const led = {
      ...partition,
      leaderId: 1,
      replicaNodes: [1],
      isrNodes: [1],
      offlineReplicas: [],
    };
    const fetched = { ...partition, highWatermark: 7, abortedTransactions: null, records };
    return {
      ApiVersions: { errorCode: 0, apiKeys },
      SaslHandshake: { errorCode: 0, mechanisms: [] },
      SaslAuthenticate: {
        errorCode: 0,
        errorMessage: null,
        authBytes: EMPTY_BYTES,
        sessionLifetimeMs,
      },
      Metadata: {
        errorCode: 0,
        clusterId,
        brokers: [{ nodeId: 1, host: state.advertised, port: 1 }],
        topics: [{ errorCode: 0, name: "t", topicId, partitions: [led] }],
      },
      ListOffsets: { topics: [{ name: "t", partitions: [{ ...partition, offset: 7 }] }] },
      Fetch: {
        errorCode: 0,
        throttleTimeMs,
        responses: throttleTimeMs > 0 ? [] : [{ topic: "t", topicId, partitions: [fetched] }],
      },
    };
  };
  const connect = ({ host }: { host: string }): ByteStream => {
    const clusterId = state.hosts[host];
    state.openCount++;
    const stream = { onData() {}, destroy: () => state.openCount-- } as unknown as ByteStream;
    stream.write = (chunks) => {
      const header = decodeRequestHeader(concatBytes(chunks).subarray(4));
      if (!header.ok || !header.value.api || !clusterId || state.hosts[host] !== clusterId) return;
      const { api, apiVersion: version, correlationId } = header.value;
      requests.push({ api, host, atMs: time.nowMs });
      const body = responses(clusterId)[api] as never;
      const frame = concatBytes(encodeResponse({ api, version, correlationId, body }));
      const delayMs = api === "Fetch" ? state.fetchDelayMs : 1;
      for (let at = 0; at < frame.length; at += CHUNK_BYTES) {
        time.at(delayMs + (at / CHUNK_BYTES) * state.chunkMs, () => {
          const chunk = frame.subarray(at, at + CHUNK_BYTES);
          const place = stream.nextBuffer?.()?.subarray(0, chunk.length);
          place?.set(chunk);
          state.inPlaceBytes += place?.length ?? 0;
          stream.onData(place ?? chunk);
        });
      }
    };
    return stream;
  };
  const timers = {
    after: (delayMs, run) => time.at(delayMs, run),
    sleep: (delayMs) => new Promise((resolve) => time.at(delayMs, resolve)),
  } as Timers;
  const source = kafkaSource({
    ports: { timers, clock: { monotonicMs: () => time.nowMs, wallMs: () => time.nowMs } },
    servers: ["silent", "bootstrap"].map((host) => ({ host, port: 1 })),
    timeoutMs: 1_000,
    login: { mechanism: "PLAIN", run: async (exchange) => void (await exchange(EMPTY_BYTES)) },
    connect: (address, greet) => greet(connect(address)),
  });
  const settled = async <Value>(promise: Promise<Value>): Promise<Value> => {
    let isDone = false;
    void Promise.allSettled([promise]).then(() => {
      isDone = true;
    });
    await time.until(() => isDone, 10_000);
    return promise;
  };
  const fetch = () => source.fetch(1, [POSITION], { maxBytes: 1, maxWaitMs: 500 });
  const sent = (api: ApiName) => requests.filter((request) => request.api === api);
  return { time, state, source, settled, fetch, sent };
}

it("receives a large response in place", async () => {
  const { fetch, settled, state } = world();
  state.records = new Uint8Array(9 << 20).fill(7, 12_345);
  const [fetched] = (await settled(fetch())).partitions;
  expect(equalBytes((fetched as FetchedRecords).records, state.records)).toBe(true);
  expect(state.inPlaceBytes).toBeGreaterThan(state.records.length - CHUNK_BYTES);
});

it.each([{ versions: { Metadata: 9 } }, { topicId: ZERO_UUID }])(
  "refuses a source with %j",
  async (old) => {
    const { settled, source, state } = world();
    Object.assign(state, old);
    await expect(settled(source.describe())).rejects.toThrow("needs topic ids");
  },
);

it("notices a re-created topic when the source fetches by name", async () => {
  const { fetch, settled, state } = world();
  state.versions = { Fetch: 12, Metadata: 11 };
  expect((await settled(fetch())).partitions).toMatchObject([{ highWatermark: 7 }]);
  state.topicId = "euOGwA4kdBmjAH3VtwPUaA";
  expect((await settled(fetch())).partitions).toMatchObject([
    { error: { code: "UNKNOWN_TOPIC_ID" } },
  ]);
});

it("names an unreachable advertised address at the first call, and learns the corrected one", async () => {
  const { settled, source, state } = world();
  state.advertised = "inside";
  await expect(settled(source.describe())).rejects.toThrow("advertised address inside:1");
  state.advertised = "one";
  expect((await settled(source.describe())).brokers).toEqual([1]);
});

it("never reads another cluster at a broker's address, and finds the broker after it moves", async () => {
  const { fetch, sent, settled, source, state } = world();
  await settled(source.describe());
  state.hosts["one"] = "B";
  await expect(settled(fetch())).rejects.toMatchObject({
    retriable: true,
    message: expect.stringContaining("belongs to cluster B"),
  });
  Object.assign(state, { advertised: "two", hosts: { ...state.hosts, two: "A" } });
  expect(await settled(source.listOffsets([POSITION], "end"))).toEqual([{ offset: 7 }]);
  await settled(fetch());
  expect(sent("Fetch")).toMatchObject([{ host: "two" }]);
});

it("closes only the fetch's connection after its timeout", async () => {
  const { fetch, settled, source, state } = world();
  state.fetchDelayMs = 60_000;
  const waiting = fetch();
  expect(await settled(source.listOffsets([POSITION], "end"))).toEqual([{ offset: 7 }]);
  await expect(settled(waiting)).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
  expect(state.openCount).toBe(1);
});

it("waits for a response as long as its bytes arrive, and no longer", async () => {
  const { fetch, settled, state } = world();
  Object.assign(state, { records: new Uint8Array(4 << 20), chunkMs: 105 });
  const [fetched] = (await settled(fetch())).partitions;
  expect((fetched as FetchedRecords).records).toHaveLength(4 << 20);
  state.chunkMs = 1_600;
  await expect(settled(fetch())).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
});

it("waits out a throttle that is longer than the timeout", async () => {
  const { fetch, sent, settled, state, time } = world();
  state.throttleTimeMs = 3_000;
  const untilMs = time.nowMs + 3_000;
  expect(await settled(fetch())).toEqual({ partitions: [], isThrottled: true });
  await settled(fetch());
  expect(sent("Fetch")[1]?.atMs).toBeGreaterThan(untilMs);
});

it("logs in again before the session expires, and lets a fetch in flight finish", async () => {
  const { fetch, sent, settled, state, time } = world();
  Object.assign(state, { sessionLifetimeMs: 1_000, fetchDelayMs: 900 });
  const first = fetch();
  await time.pass(800);
  const loginsCount = sent("SaslAuthenticate").length;
  await settled(Promise.all([first, fetch()]));
  expect(sent("SaslAuthenticate")).toHaveLength(loginsCount + 1);
  expect(state.openCount).toBe(2);
});

it("rejects the calls in flight when it closes, and leaves no connection", async () => {
  const { fetch, source, state, time } = world();
  state.fetchDelayMs = 400;
  const waiting = fetch();
  await time.pass(100);
  source.close();
  await expect(waiting).rejects.toMatchObject({ code: "CLOSED" });
  await expect(source.listOffsets([POSITION], "end")).rejects.toMatchObject({ code: "CLOSED" });
  expect(state.openCount).toBe(0);
});
