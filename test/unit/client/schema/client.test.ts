import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import avsc from "avsc";
import { describe, expect, it, onTestFinished } from "vitest";
import { LookupCache } from "../../../../src/client/schema/cache.ts";
import {
  avroDeserializer,
  avroSerializer,
  protobufDeserializer,
  SchemaRegistry,
  schemaDeserializer,
} from "../../../../src/client/schema/index.ts";
import { type Answer, fakeRegistry, UNAVAILABLE } from "./fake-registry.ts";

const ORDER = { type: "record", name: "shop.Order", fields: [{ name: "count", type: "int" }] };
const SCHEMA: Answer = [200, { schema: JSON.stringify(ORDER) }];
/** Schema 7, count 3. */
const RECORD = Buffer.of(0, 0, 0, 0, 7, 6);
const TOPIC = { topic: "orders" };

describe("SchemaRegistry", () => {
  it.each<[Answer]>([[UNAVAILABLE], ["reset"], ["hang"]])(
    "fails over after %j, and stays with the URL that answered",
    async (failure) => {
      const broken = await fakeRegistry(() => failure);
      const working = await fakeRegistry(() => [200, ["a"]]);
      const url = [broken.url, working.url];
      const registry = new SchemaRegistry({
        url,
        requestTimeoutMs: failure === "hang" ? 500 : 60_000,
      });
      expect([await registry.subjects(), await registry.subjects()]).toEqual([["a"], ["a"]]);
      expect(broken.requests).toHaveLength(1);
    },
  );

  it("sends the requests that wait for a silent URL's connections to the next one", async () => {
    const silent = await fakeRegistry(() => "hang");
    const working = await fakeRegistry(() => [200, ["a"]]);
    const registry = new SchemaRegistry({ url: [silent.url, working.url], requestTimeoutMs: 500 });
    await Promise.all(Array.from({ length: 40 }, () => registry.subjects()));
    expect(silent.requests.length).toBeLessThanOrEqual(8);
    expect(working.requests.length).toBeGreaterThanOrEqual(40);
  });

  it("waits for a response as long as its bytes arrive", async () => {
    const server = createServer(async (_request, response) => {
      for (let count = 0; count < 25; count++) {
        response.write(" ");
        await sleep(50);
      }
      response.end('["a"]');
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close().closeAllConnections());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    expect(await new SchemaRegistry({ url, requestTimeoutMs: 1_000 }).subjects()).toEqual(["a"]);
  });

  it("retries a server error until its timeout", async () => {
    let failures = 2;
    const { url } = await fakeRegistry(() => (failures-- > 0 ? UNAVAILABLE : [200, []]));
    expect(await new SchemaRegistry({ url }).subjects()).toEqual([]);
    failures = 1;
    await expect(new SchemaRegistry({ url, retryTimeoutMs: 0 }).subjects()).rejects.toMatchObject({
      code: "SCHEMA_REGISTRY_UNAVAILABLE",
      retriable: true,
      message: expect.stringContaining("no leader"),
    });
  });

  it.each([
    [404, 40403, "SCHEMA_NOT_FOUND"],
    [404, 404, "SCHEMA_REGISTRY_REFUSED"],
    [409, 409, "INCOMPATIBLE_SCHEMA"],
    [409, 40901, "INCOMPATIBLE_SCHEMA"],
    [422, 42201, "INVALID_SCHEMA"],
    [401, 401, "SCHEMA_REGISTRY_REFUSED"],
    [200, undefined, "SCHEMA_REGISTRY_REFUSED"],
  ])(
    "reports status %i with code %s as %s, without a retry",
    async (status, registryCode, code) => {
      const body =
        registryCode === undefined ? "<html>" : { error_code: registryCode, message: "no" };
      const { requests, url } = await fakeRegistry(() => [status, body]);
      await expect(new SchemaRegistry({ url }).getById(1)).rejects.toMatchObject({
        code,
        status,
        registryCode,
      });
      expect(requests).toHaveLength(1);
    },
  );

  it("keeps the URL's path, escapes the subject and sends credentials", async () => {
    const { received, requests, url } = await fakeRegistry(() => [200, [1]]);
    const auth = { username: "app", password: "secret" };
    await new SchemaRegistry({ url: `${url}/registry/`, auth }).versions("a/b c");
    expect(requests).toEqual(["GET /registry/subjects/a%2Fb%20c/versions"]);
    expect(received[0]?.headers.authorization).toBe(`Basic ${btoa("app:secret")}`);
  });

  it("refuses bad options, and shows no password", () => {
    expect(() => new SchemaRegistry({ url: "app:secret@registry:8081" })).toThrow(
      /^url is "\.\.\.@registry/,
    );
    expect(() => new SchemaRegistry({ host: "x" } as never)).toThrow(/host is not an option/);
  });
});

describe("serializers", () => {
  it("registers once for concurrent records, and is synchronous afterwards", async () => {
    const { requests, url } = await fakeRegistry(() => [200, { id: 7 }]);
    const serialize = avroSerializer(new SchemaRegistry({ url }), { schema: ORDER });
    expect(serialize(null, TOPIC)).toBeNull();
    expect(await Promise.all([1, 2].map(() => serialize({ count: 3 }, TOPIC)))).toEqual([
      RECORD,
      RECORD,
    ]);
    expect(serialize({ count: 3 }, TOPIC)).toEqual(RECORD);
    expect(() => serialize({ count: "x" }, TOPIC)).toThrow(/does not match schema 7: .*count/);
    expect(requests).toEqual(["POST /subjects/orders-value/versions"]);
  });

  it.each([
    [{ isKey: true }, "orders-key/versions"],
    [{ subjectNameStrategy: "record" }, "shop.Order/versions"],
    [{ subjectNameStrategy: "topic-record" }, "orders-shop.Order/versions"],
    [{ subjectNameStrategy: () => "own" }, "own/versions"],
    [{ autoRegisterSchemas: false, normalizeSchemas: true }, "orders-value?normalize=true"],
  ] as const)("with %j, asks for %s", async (options, path) => {
    const { requests, url } = await fakeRegistry(() => [200, { id: 7, schema: "" }]);
    await avroSerializer(new SchemaRegistry({ url }), { schema: ORDER, ...options })(
      { count: 3 },
      TOPIC,
    );
    expect(requests).toEqual([`POST /subjects/${path}`]);
  });

  it("follows the latest version, and keeps the known one during an outage", async () => {
    let id: number | undefined = 7;
    const { requests, url } = await fakeRegistry(() =>
      id === undefined ? UNAVAILABLE : [200, { id, schema: JSON.stringify(ORDER) }],
    );
    const registry = new SchemaRegistry({ url, retryTimeoutMs: 0 });
    const serialize = avroSerializer(registry, { useLatestVersion: true, latestCacheTtlMs: 0 });
    expect(await serialize({ count: 3 }, TOPIC)).toEqual(RECORD);
    id = undefined;
    while (requests.length < 5) {
      expect(serialize({ count: 3 }, TOPIC)).toEqual(RECORD);
      await new Promise(setImmediate);
    }
    id = 8;
    await expect.poll(() => (serialize({ count: 3 }, TOPIC) as Buffer)[4]).toBe(8);
  });

  it("refuses options that contradict each other or are missing", async () => {
    const registry = new SchemaRegistry({ url: (await fakeRegistry(() => SCHEMA)).url });
    expect(() => avroSerializer(registry, {})).toThrow(/schema is undefined/);
    expect(() => avroSerializer(registry, { useLatestVersion: true, useSchemaId: 1 })).toThrow(
      /only one/,
    );
  });
});

describe("deserializers", () => {
  it("fetches a schema once, by id or by the GUID in a header", async () => {
    const { requests, url } = await fakeRegistry(() => SCHEMA);
    const deserialize = schemaDeserializer(new SchemaRegistry({ url }), { isKey: true });
    expect(deserialize(null)).toBeNull();
    expect(await deserialize(RECORD)).toEqual({ count: 3 });
    expect(deserialize(RECORD)).toEqual({ count: 3 });
    const headers = [{ key: "__key_schema_id", value: Buffer.from(`01${"ab".repeat(16)}`, "hex") }];
    expect(await deserialize(Buffer.of(6), { headers })).toEqual({ count: 3 });
    expect(requests).toEqual([
      "GET /schemas/ids/7",
      "GET /schemas/guids/abababab-abab-abab-abab-abababababab",
    ]);
  });

  it("caches an id for each subject, and parses a schema once for all of them", async () => {
    const { requests, url } = await fakeRegistry(() => SCHEMA);
    const deserialize = schemaDeserializer(new SchemaRegistry({ url, cacheCapacity: 1 }));
    for (const topic of ["a", "b"]) await deserialize(RECORD, { topic });
    for (const topic of ["a", "b"]) expect(deserialize(RECORD, { topic })).toEqual({ count: 3 });
    expect(requests).toEqual(["a", "b"].map((each) => `GET /schemas/ids/7?subject=${each}-value`));
  });

  it.each([0, 2, 63, 64, 9_000])("reads %i bytes with or without a length", async (size) => {
    const schema = '"bytes"';
    const { url } = await fakeRegistry(() => [200, { id: 7, schema }]);
    const [registry, context] = [new SchemaRegistry({ url }), { topic: "t" }];
    const [value, options] = [Buffer.alloc(size, 1), { bytesLengthPrefix: true }];
    const raw = await avroSerializer(registry, { schema })(value, context);
    expect(raw?.subarray(5)).toEqual(value);
    const withLength = avsc.Type.forSchema("bytes").toBuffer(value);
    const prefixed = Buffer.concat([raw!.subarray(0, 5), withLength]);
    expect(await schemaDeserializer(registry)(raw)).toEqual(value);
    for (const bytes of [raw, prefixed])
      expect(await schemaDeserializer(registry, options)(bytes)).toEqual(value);
  });

  it("resolves an Avro record to the reader's schema", async () => {
    const registry = new SchemaRegistry({ url: (await fakeRegistry(() => SCHEMA)).url });
    const fields = [
      { name: "quantity", aliases: ["count"], type: "long" },
      { name: "unit", type: "string", default: "piece" },
    ];
    const deserialize = avroDeserializer(registry, { readerSchema: { ...ORDER, fields } });
    expect(await deserialize(RECORD)).toEqual({ quantity: 3, unit: "piece" });
    expect(() => avroDeserializer(registry, { readerSchema: "{" })).toThrow(/^readerSchema: /);
  });

  it("fails on a record without an id, with an unknown id or of another format", async () => {
    const { url } = await fakeRegistry((request) =>
      request.endsWith("/7") ? SCHEMA : [404, { error_code: 40403, message: "not found" }],
    );
    const deserialize = protobufDeserializer(new SchemaRegistry({ url }));
    const context = { signal: new AbortController().signal };
    expect(() => deserialize(Buffer.from("plain"))).toThrow(/has no schema id/);
    await expect(deserialize(Buffer.of(0, 0, 0, 0, 9), context)).rejects.toMatchObject({
      code: "SCHEMA_NOT_FOUND",
    });
    await expect(deserialize(RECORD, context)).rejects.toThrow("schema 7 is AVRO, not PROTOBUF");
  });

  it("waits for rejected credentials to be corrected, until its signal aborts", async () => {
    const { url } = await fakeRegistry(() => [401, { error_code: 401, message: "who?" }]);
    const closing = new AbortController();
    const deserialize = schemaDeserializer(
      new SchemaRegistry({ url, onOutage: () => closing.abort() }),
    );
    await expect(deserialize(RECORD, { signal: closing.signal })).rejects.toMatchObject({
      code: "ABORTED",
    });
    await expect(deserialize(RECORD)).rejects.toMatchObject({ code: "SCHEMA_REGISTRY_REFUSED" });
  });
});

describe("LookupCache", () => {
  it("drops the least recently used entry", async () => {
    const cache = new LookupCache<string, object>(2);
    const lookedUp: string[] = [];
    for (const key of "abacab") await cache.get(key, async () => [lookedUp.push(key)]);
    expect(lookedUp.join("")).toBe("abcb");
  });
});
