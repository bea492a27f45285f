/** The HTTP server's guards and limits, in front of a fake broker. */
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage, type OutgoingHttpHeaders, request } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Ajv2020 } from "ajv/dist/2020.js";
import { afterAll, describe, expect, onTestFinished, test, vi } from "vitest";
import { createNodePorts } from "../../../../src/adapters/node-ports.ts";
import { sendEvents } from "../../../../src/api/http/event-stream.ts";
import { type ApiContext, Exchange } from "../../../../src/api/http/exchange.ts";
import { HTTP_LIMITS, type HttpLimits, PIPELINED_COUNT } from "../../../../src/api/http/limits.ts";
import { startHttpServer } from "../../../../src/api/http/server.ts";
import { newUsage } from "../../../../src/api/http/usage.ts";
import type { Gateway } from "../../../../src/api/services/gateway/gateway.ts";
import { Throttles } from "../../../../src/api/services/gateway/throttles.ts";
import { HTTP_APIS, type HttpApi } from "../../../../src/core/config/http-config.ts";
import { parseBrokerConfig } from "../../../../src/core/config/parse-broker-config.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import { VirtualTime } from "../../../support/virtual-time.ts";
import { fakeBroker, HeldTimers, until } from "../listener-fixture.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-console-"));
const consoleDirectory = join(directory, "console");
mkdirSync(join(consoleDirectory, "assets"), { recursive: true });
for (const name of ["index.html", "assets/app-1.js", "assets/app-1.js.br", "../outside.js"]) {
  writeFileSync(join(consoleDirectory, name), name);
}
afterAll(() => rmSync(directory, { recursive: true }));

const node = createNodePorts({ brokerId: 1, log: { level: "error" } });
/** It stands still, so that no client stalls unless a test says so. */
const time = { nowMs: 0 };
const clock = { ...node.clock, monotonicMs: () => time.nowMs };
const JSON_BODY = { "content-type": "application/json" };
const RECORDS = "/api/v1/topics/orders/records";

function contextOf(names: readonly HttpApi[], limits: Partial<HttpLimits>) {
  const properties = { "log.dirs": "/data", "http.allowed.hosts": "Proxy.example" };
  return {
    names,
    listenerName: "HTTP",
    broker: fakeBroker(),
    ports: { ...node, clock, timers: new HeldTimers(node.timers) },
    config: parseBrokerConfig(new Map(Object.entries(properties))),
    limits: { ...HTTP_LIMITS, ...limits },
    version: "1.2.3",
    consoleDirectory,
    // A request that gets as far as its topic stays in progress.
    gateway: async () =>
      ({
        topic: () => new Promise(() => {}),
        throttles: new Throttles(clock),
      }) as unknown as Gateway,
    registry: () => Promise.reject(new Error("no test here reaches the registry")),
  } satisfies ApiContext;
}

async function open(limits: Partial<HttpLimits> = {}, names: readonly HttpApi[] = HTTP_APIS) {
  const apis = contextOf(names, limits);
  const { broker, ports } = apis;
  const listener = { host: "127.0.0.1", port: 0 };
  const server = await startHttpServer({ broker, ports, listener, apis });
  const sockets: Socket[] = [];
  return {
    ports,
    /** Unlike `fetch`, it sends any header and does not normalize the path. */
    send: async (line: string, headers: OutgoingHttpHeaders = {}, body?: string | Buffer) => {
      const [method, path] = line.split(" ");
      const options = { ...listener, port: server.port, method, path, headers, agent: false };
      const [response] = (await once(request(options).end(body), "response")) as [IncomingMessage];
      const text = Buffer.concat(await response.toArray()).toString();
      return { status: response.statusCode, headers: response.headers, text };
    },
    hold: async (text: string) => {
      const socket = connect(server.port, "127.0.0.1").on("error", () => {});
      sockets.push(socket);
      await once(socket, "connect");
      socket.write(text);
      return socket;
    },
    [Symbol.asyncDispose]: () => {
      for (const socket of sockets) socket.destroy();
      return server.close();
    },
  };
}

type Http = Awaited<ReturnType<typeof open>>;
const untilStatus = (http: Http, status: number, ...args: Parameters<Http["send"]>) =>
  expect.poll(async () => (await http.send(...args)).status, { interval: 5 }).toBe(status);

describe("requests from browsers", () => {
  test.each([
    ["localhost:9292", 200],
    ["[::1]:9292", 200],
    ["10.1.2.3", 200],
    ["host-1:9292", 200],
    ["PROXY.example.", 200],
    ["rebound.example:9292", 403],
    ["localhost.rebound.example", 403],
    ["127.0.0.1.rebound.example", 403],
  ])("Host %s gives %i, and never affects the probes", async (host, status) => {
    await using http = await open();
    expect((await http.send("GET /api/v1", { host })).status).toBe(status);
    expect((await http.send("GET /console/", { host })).status).toBe(status);
    expect((await http.send("GET /health/ready", { host })).status).toBe(200);
  });

  test.each([
    [{}, 400],
    [{ "sec-fetch-site": "same-origin" }, 400],
    [{ origin: "http://localhost:1" }, 400],
    [{ "sec-fetch-site": "same-site" }, 403],
    [{ "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" }, 403],
    [{ origin: "http://localhost:2" }, 403],
    [{ origin: "null" }, 403],
    [{ "content-type": "text/plain" }, 415],
  ])("a write with %j and an invalid body gives %i", async (headers, status) => {
    await using http = await open();
    const all = { host: "localhost:1", ...JSON_BODY, ...headers };
    expect((await http.send("POST /api/v1/topics", all, "{}")).status).toBe(status);
  });

  test("another site may link to the console, but not call the API", async () => {
    await using http = await open();
    const foreign = { "sec-fetch-site": "cross-site" };
    const page = await http.send("GET /console/", { ...foreign, "sec-fetch-dest": "document" });
    expect(page.headers["content-security-policy"]).toContain("frame-ancestors 'none'");
    expect([page.status, (await http.send("GET /api/v1", foreign)).status]).toEqual([200, 403]);
  });
});

describe("routing", () => {
  test("serves only the APIs of the listener", async () => {
    await using http = await open({}, ["records"]);
    expect((await http.send("GET /console/")).status).toBe(404);
    const refused = await http.send("DELETE /api/v1/topics/orders");
    expect([refused.status, refused.text]).toEqual([403, expect.stringContaining("http.apis")]);
    const { paths } = JSON.parse((await http.send("GET /api/v1/openapi.json")).text);
    expect(Object.keys(paths["/api/v1/topics/{topic}/records"])).toEqual(["post", "get"]);
    expect(paths["/api/v1/cluster"]).toBeUndefined();
  });

  test("refuses unknown paths, methods and escapes, and counts them under fixed labels", async () => {
    await using http = await open();
    expect((await http.send("GET /api/v1/secret-name")).status).toBe(404);
    expect((await http.send("PUT /api/v1/topics")).headers.allow).toBe("GET, POST");
    expect((await http.send("GET /api/v1/groups/%ff")).status).toBe(400);
    expect((await http.send("GET /api/v1/topics?limit=1&limit=2")).status).toBe(400);
    const metrics = await http.ports.meter.scrape();
    expect(metrics).toContain('ottla_http_requests_total{route="other",status="404"}');
    expect(metrics).not.toContain("secret-name");
    expect(metrics).toContain('{route="GET /api/v1/topics",status="400"} 1');
  });

  test("has an OpenAPI document whose schemas are valid and whose references resolve", async () => {
    await using http = await open();
    const { text } = await http.send("GET /api/v1/openapi.json");
    const { schemas } = JSON.parse(text).components;
    const ajv = new Ajv2020({ formats: { int64: true }, allowUnionTypes: true });
    for (const [, name = ""] of text.matchAll(/"\$ref":"#\/components\/schemas\/(\w+)"/g)) {
      expect(ajv.validateSchema(schemas[name]), name).toBe(true);
    }
    expect(ajv.validate(schemas.NewRecord, { key: "a", value: { n: 1 } })).toBe(true);
    expect(ajv.validate(schemas.NewRecord, { key: "a" })).toBe(false);
  });

  test("serves the console's files, and its page for every other path below it", async () => {
    await using http = await open();
    expect((await http.send("GET /")).headers.location).toBe("/console/");
    expect(await http.send("GET /console/topics/a.js", { "accept-encoding": "br" })).toMatchObject({
      text: "index.html",
      headers: { "cache-control": "no-cache" },
    });
    const script = (encodings: string) =>
      http.send("GET /console/assets/app-1.js", { "accept-encoding": encodings });
    expect(await script("gzip, br")).toMatchObject({
      text: "assets/app-1.js.br",
      headers: { "content-encoding": "br", "cache-control": expect.stringContaining("immutable") },
    });
    expect((await script("gzip, br;q=0")).text).toBe("assets/app-1.js");
    for (const name of ["app-2.js", "../../outside.js", "..%2F..%2Foutside.js", ""]) {
      expect((await http.send(`GET /console/assets/${name}`)).status).toBe(404);
    }
  });
});

describe("limits", () => {
  const post = (headers: string) =>
    `POST ${RECORDS} HTTP/1.1\r\nhost: localhost\r\ncontent-type: application/json\r\n${headers}\r\n\r\n`;

  test("refuses a large body before it arrives, or as soon as it has grown too large", async () => {
    await using http = await open({ bodyBytes: 100, recordsCount: 2 });
    for (const text of [
      post("content-length: 101\r\nexpect: 100-continue"),
      `${post("transfer-encoding: chunked")}65\r\n${" ".repeat(101)}\r\n`,
    ]) {
      expect(String(await once(await http.hold(text), "data"))).toMatch(/^HTTP\/1.1 413/);
    }
    expect((await http.send(`POST ${RECORDS}`, JSON_BODY, "[1,2,3]")).status).toBe(413);
    expect((await http.send(`POST ${RECORDS}`, JSON_BODY, Buffer.from([0xff]))).text).toContain(
      "UTF-8",
    );
  });

  test("bounds bodies in sum, and frees the share of a client that has left", async () => {
    await using http = await open({ bodiesBytes: 100 });
    const partial = await http.hold(`${post("content-length: 90")}${" ".repeat(80)}`);
    await untilStatus(http, 429, `POST ${RECORDS}`, JSON_BODY, " ".repeat(30));
    partial.destroy();
    await untilStatus(http, 400, `POST ${RECORDS}`, JSON_BODY, " ".repeat(30));
  });

  test.each([{ bodiesBytes: 100 }, { requestsCount: 1 }])(
    "a stalled sender gives way at the limit %j, and is told why",
    async (limits) => {
      await using http = await open(limits);
      const stalled = await http.hold(`${post("content-length: 90")}${" ".repeat(80)}`);
      await untilStatus(http, 429, `POST ${RECORDS}`, JSON_BODY, " ".repeat(30));
      time.nowMs += 60_000;
      await untilStatus(http, 400, `POST ${RECORDS}`, JSON_BODY, " ".repeat(30));
      expect(String(await once(stalled, "data"))).toMatch(/^HTTP\/1.1 429/);
    },
  );

  test("waits for a body as long as it grows, and answers 408 once it only trickles", async () => {
    await using http = await open();
    const virtual = new VirtualTime();
    const after = vi.spyOn(http.ports.timers, "after");
    after.mockImplementation((delayMs, run) => virtual.at(delayMs, run));
    const socket = await http.hold(post("content-length: 1000000"));
    for (let count = 1; count <= 10; count++) {
      await until(() => after.mock.calls.length === count);
      await virtual.pass(LIMITS.slowReaderMs - 1);
      socket.write(" ".repeat(count < 10 ? LIMITS.slowSenderBytes : 1));
    }
    expect((await http.send("GET /health/live")).status).toBe(200);
    expect(socket.bytesRead).toBe(0);
    await virtual.pass(1);
    expect(String(await once(socket, "data"))).toMatch(/^HTTP\/1.1 408/);
  });

  test("waits for a scraper as long as it reads", async () => {
    await using http = await open();
    const virtual = new VirtualTime();
    const after = vi.spyOn(http.ports.timers, "after");
    after.mockImplementation((delayMs, run) => virtual.at(delayMs, run));
    const scrape = vi.spyOn(http.ports.meter, "scrape");
    onTestFinished(() => scrape.mockRestore());
    scrape.mockResolvedValueOnce("#".repeat(50_000_000));
    const socket = await http.hold("GET /metrics HTTP/1.0\r\n\r\n");
    for await (const chunk of socket) {
      // A link of 5 Mbit/s.
      await virtual.pass(chunk.length / 625);
    }
    expect(socket.bytesRead).toBeGreaterThan(50_000_000);
  });

  test("bounds the elements of a body, and those of all requests in progress", async () => {
    await using http = await open({ elementsCount: 5, headersCount: 1 });
    const refused = await http.send("POST /api/v1/acls", JSON_BODY, `[${"0,".repeat(500_000)}0]`);
    expect([refused.status, refused.text]).toEqual([413, expect.stringContaining("500000")]);
    const send = async (body: unknown) =>
      (await http.send(`POST ${RECORDS}`, JSON_BODY, JSON.stringify(body))).status;
    expect(await send({ value: 1, headers: { a: "", b: "" } })).toBe(413);
    expect(await send(Array(6).fill({ value: 1 }))).toBe(429);
  });

  test("disconnects a scraper that has not read its metrics when a later one needs the memory", async () => {
    await using http = await open({ responsesBytes: 1 });
    const scrape = vi.spyOn(http.ports.meter, "scrape");
    onTestFinished(() => scrape.mockRestore());
    scrape.mockResolvedValueOnce("#".repeat(50_000_000));
    const stalled = await http.hold("GET /metrics HTTP/1.1\r\nhost: localhost\r\n\r\n");
    await once(stalled, "readable");
    expect((await http.send("GET /metrics")).status).toBe(200);
    await new Promise((resolve) => stalled.resume().once("close", resolve));
    expect(stalled.bytesRead).toBeLessThan(50_000_000);
  });

  test("closes a connection with too many pipelined requests", async () => {
    await using http = await open();
    const request = "GET /api/v1/topics/orders HTTP/1.1\r\nhost: localhost\r\n\r\n";
    const socket = await http.hold(request.repeat(PIPELINED_COUNT + 1));
    await new Promise((resolve) => socket.resume().once("close", resolve));
    expect(socket.bytesRead).toBe(0);
  });

  test("health checks get through a listener that is full of requests and idle connections", async () => {
    await using http = await open({ connectionsCount: 4, requestsCount: 2 });
    const busy = await Promise.all([1, 2].map(() => http.hold(post("content-length: 9"))));
    await untilStatus(http, 429, "GET /api/v1");
    for (let count = 0; count < 10; count++) await http.hold("");
    expect((await http.send("GET /health/ready")).status).toBe(200);
    expect(busy.map((socket) => socket.resume().readyState)).toEqual(["open", "open"]);
  });

  test("an event stream pauses for a slow reader, is cut if it stalls, and counts to the limit", async () => {
    const context = contextOf(HTTP_APIS, { streamsCount: 1 });
    const usage = newUsage(context.limits);
    const ends: unknown[] = [];
    let sentCount = 0;
    async function* events() {
      for (; ; sentCount++) yield { event: "records", data: "x".repeat(1_000_000) };
    }
    const server = createServer((incoming, response) => {
      const exchange = new Exchange(incoming, response, context, usage);
      incoming.socket.once("close", () => exchange.abort());
      sendEvents(exchange, events()).catch(({ code }) => ends.push(code));
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    const get = () => {
      const socket = connect((server.address() as AddressInfo).port, "127.0.0.1").pause();
      socket.on("error", () => {}).write("GET / HTTP/1.1\r\nhost: localhost\r\n\r\n");
      return socket;
    };
    const stalled = get();
    await until(() => context.ports.timers.delays.includes(LIMITS.slowReaderMs));
    const second = get();
    await until(() => ends.length === 1);
    context.ports.timers.fire();
    await until(() => ends.length === 2);
    expect(ends).toEqual(["THROTTLING_QUOTA_EXCEEDED", "ABORTED"]);
    // Only what fits into the socket's buffers was taken from the source.
    expect(sentCount).toBeLessThan(50);
    for (const socket of [stalled, second]) socket.destroy();
    server.close();
  });
});
