/** Clients of the HTTP API: a writer on kept-alive connections, and a live tail. */

import http, { type IncomingMessage, type RequestOptions } from "node:http";
import https from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { recordedSend } from "./recorded-send.ts";
import { type Access, keyOf, PARTITIONS, type Shared, TOPICS } from "./workload.ts";

const topic = TOPICS.http;
const PATH = `/api/v1/topics/${topic}/records`;
const PAUSE_MS = 300;
/** The gateway retries a write for 25 s, and a quiet tail gets a comment every 15 s. */
const WRITE_SILENCE_MS = 30_000;
const TAIL_SILENCE_MS = 20_000;

interface Tailed {
  readonly records: readonly { partition: number; offset: number; value: string }[];
}

/** An answer other than 200. */
class StatusError extends Error {}

/** Stays with one address until a request fails. */
class HttpClient {
  readonly #access: Access;
  readonly #module: typeof http | typeof https;
  readonly #agent: http.Agent;
  failuresCount = 0;

  constructor(access: Access) {
    this.#access = access;
    this.#module = access.ca === undefined ? http : https;
    this.#agent = new this.#module.Agent({ keepAlive: true, ca: access.ca });
  }

  async request(path: string, options: RequestOptions, body?: string): Promise<IncomingMessage> {
    const { ca, http: addresses } = this.#access;
    const address = addresses[this.failuresCount % addresses.length];
    const url = `${ca === undefined ? "http" : "https"}://${address}${path}`;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = this.#module.request(url, { ...options, agent: this.#agent }, resolve);
      request.on("timeout", () => request.destroy(new Error(`${address} is silent`)));
      request.on("error", reject).end(body);
    });
    if (response.statusCode === 200) return response;
    throw new StatusError(`${address} answered ${response.statusCode}: ${await text(response)}`);
  }

  failed({ troubles }: Shared, name: string, thrown: unknown): void {
    const kind = thrown instanceof StatusError ? "failed operation" : "dropped connection";
    troubles.add(kind, name, thrown);
    this.failuresCount++;
  }
}

export async function writeOverHttp(shared: Shared): Promise<void> {
  const { access, history, pace, progress } = shared;
  const client = new HttpClient(access);
  const headers = { "content-type": "application/json" };
  const writes = PARTITIONS.map((each) => progress.track(`HTTP writes ${topic}-${each}`));
  for (let count = 0; await pace.next(PAUSE_MS); count++) {
    const partition = count % PARTITIONS.length;
    const write = async (value: string): Promise<number> => {
      const options = { method: "POST", headers, timeout: WRITE_SILENCE_MS };
      const response = await client.request(PATH, options, JSON.stringify({ partition, value }));
      return JSON.parse(await text(response)).results[0].offset;
    };
    // A request that was given up may be written after later ones, which then need another name.
    const process = `http-writer.${client.failuresCount}`;
    const beganMs = performance.now();
    await recordedSend(history, { topic, partition, process }, write).then(
      () => writes[partition]?.(beganMs),
      (thrown: unknown) => client.failed(shared, "HTTP writer", thrown),
    );
  }
}

/** Never ends. The history shows the tail as one reader, so a gap after a reconnection is an anomaly. */
export async function tailOverHttp(shared: Shared): Promise<void> {
  const { access, history, progress } = shared;
  const p = "http-tail";
  const client = new HttpClient(access);
  const reads = PARTITIONS.map((each) => progress.track(`the HTTP tail reads ${topic}-${each}`));
  const keys = PARTITIONS.map((partition) => keyOf({ topic, partition }));
  const assign = history.write({ p, type: "invoke", f: "assign", keys, seek: "beginning" });
  history.write({ p, type: "ok", f: "assign", of: assign });
  let cursor: string | undefined;
  const take = (event: ReadonlyMap<string, string>): void => {
    if (event.get("event") === "failure") throw new StatusError(event.get("data"));
    if (event.get("event") !== "records") return;
    cursor = event.get("id");
    for (const record of (JSON.parse(event.get("data") as string) as Tailed).records) {
      const of = history.write({ p, type: "invoke", f: "poll", ahead: true });
      const recs = { [keyOf({ topic, ...record })]: [[record.offset, record.value] as const] };
      history.write({ p, type: "ok", f: "poll", of, recs });
      reads[record.partition]?.();
    }
  };
  for (; ; await sleep(PAUSE_MS)) {
    const headers = { accept: "text/event-stream", ...(cursor && { "last-event-id": cursor }) };
    try {
      const options = { headers, timeout: TAIL_SILENCE_MS };
      const input = await client.request(`${PATH}?from=beginning`, options);
      const event = new Map<string, string>();
      for await (const line of createInterface({ input })) {
        const [, field, value = ""] = /^(\w+): ?(.*)/.exec(line) ?? [];
        if (field !== undefined) event.set(field, value);
        if (line !== "") continue;
        take(event);
        event.clear();
      }
      throw new Error("the stream ended");
    } catch (thrown) {
      client.failed(shared, "HTTP tail", thrown);
    }
  }
}
