/** Imports between registries, and what clients need from a registry that was migrated. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { importSchemas } from "../../src/cli/schema/import/import.ts";
import { Producer } from "../../src/client/index.ts";
import {
  avroSerializer,
  protobufSerializer,
  type Schema,
  SchemaRegistry,
  schemaDeserializer,
} from "../../src/client/schema/index.ts";
import { frame, frameInHeader } from "../../src/schema/framing.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { ottla } from "../support/cli.ts";
import { fakeRegistry, UNAVAILABLE } from "../unit/client/schema/fake-registry.ts";

let clusters: Cluster[] = [];
let source: SchemaRegistry;
let target: SchemaRegistry;

beforeAll(async () => {
  const topics = [{ name: "pay", partitions: 1 }];
  clusters = await Promise.all([1, 2].map(() => startCluster({ brokers: 1, topics })));
  [source, target] = clusters.map(({ httpUrl: url }) => new SchemaRegistry({ url })) as [
    SchemaRegistry,
    SchemaRegistry,
  ];
});
afterAll(() => Promise.all(clusters.map((each) => each.stop())));

const avro = (schema: unknown, rest: Partial<Schema> = {}): Schema => ({
  schemaType: "AVRO",
  schema: typeof schema === "string" ? schema : JSON.stringify(schema),
  ...rest,
});
const record = (name: string, ...fields: object[]) => ({ type: "record", name, fields });
const unit = (...symbols: string[]) => ({ type: "enum", name: "Unit", symbols });
const USES_UNIT = record("Load", { name: "unit", type: "Unit" });
const references = [{ name: "Unit", subject: "unit", version: 1 }];
const toLatest = (subject: string) => ({ references: [{ name: "Unit", subject, version: -1 }] });
const LOOSE = record("Row", { name: "a-b", type: "string", default: null });
const QUIET = { progress: () => {}, failure: () => {}, warning: () => {} };
const put = (registry: SchemaRegistry, scope: string, config: object) =>
  registry.request("PUT", `/config/${scope}`, config);
const everything = async (registry: SchemaRegistry) => [
  await registry.request("GET", "/schemas?deleted=true"),
  await registry.request("GET", "/registry/settings"),
];

async function imported(subject: string, schema: Schema, id: number, guid?: string) {
  await source.setMode("IMPORT", subject, { force: true });
  await source.register(subject, schema, { id, guid });
  await source.setMode(null, subject);
}

describe("a registry", () => {
  it("finds a schema with its references inlined or not, and however numbers are spelled", async () => {
    await source.register("unit", avro(unit("KG")));
    const [referring, inlined] = [
      avro(USES_UNIT, { references }),
      avro(record("Load", { name: "unit", type: unit("KG") })),
    ];
    const id = await source.register("load", referring);
    expect((await source.lookUp("load", inlined)).id).toBe(id);
    expect(await source.register("load", inlined)).toBe(id);
    const resolved = await source.request<Schema>("GET", `/schemas/ids/${id}?format=resolved`);
    expect(resolved.schema).toBe(inlined.schema);

    const flat = await source.register("flat", inlined);
    expect((await source.lookUp("flat", referring)).id).toBe(flat);
    // Each form finds its own version once both exist.
    expect(await source.register("flat", referring)).toBe(id);
    expect((await source.lookUp("flat", inlined)).id).toBe(flat);

    const limit = (maximum: string): Schema => ({
      schemaType: "JSON",
      schema: `{"maximum":${maximum}}`,
    });
    expect(await source.register("limit", limit("1e2"))).toBe(
      await source.register("limit", limit("100.0")),
    );
    await expect(source.lookUp("limit", limit("100.1"))).rejects.toThrow("Schema not found");
  });

  it("keeps Protobuf records readable when a lookup finds a text with other positions", async () => {
    const text = (labels: string) =>
      `syntax = "proto3"; message Shop { ${labels} message Part { string by = 1; } Part part = 2; }`;
    const generated = text(`repeated LabelsEntry labels = 1;
      message LabelsEntry { option map_entry = true; string key = 1; string value = 2; }`);
    const schema = text("map<string, string> labels = 1;");
    await source.register("shop-value", { schemaType: "PROTOBUF", schema });
    for (const autoRegisterSchemas of [false, true]) {
      const options = { schema: generated, messageName: "Shop.Part", autoRegisterSchemas };
      const bytes = await protobufSerializer(source, options)({ by: "a" }, { topic: "shop" });
      expect(await schemaDeserializer(source)(bytes)).toEqual({ by: "a" });
    }
  });

  it("applies the rules for new schemas to nothing else", async () => {
    const guid = "01234567-89ab-cdef-0123-456789abcdef";
    await expect(source.register("row", avro(LOOSE))).rejects.toThrow("use letters");
    await imported("row", avro(LOOSE), 40, guid);
    expect(await source.lookUp("row", avro(LOOSE))).toMatchObject({ id: 40, guid });
    expect(await source.register("row", avro(LOOSE))).toBe(40);
    expect((await source.checkCompatibility("row", avro(LOOSE))).isCompatible).toBe(true);
    await expect(source.register("row", avro({ ...LOOSE, doc: "new" }))).rejects.toThrow("letters");
    await put(source, "row", { validateNewSchemas: false });
    expect(await source.register("row", avro({ ...LOOSE, doc: "new" }))).toBe(41);
    await imported("commented", avro('/* old */ "int"'), 42);
    expect((await source.getById(42)).schema).toBe('"int"');
  });

  it("ignores Confluent's version property in a lookup, and keeps it current", async () => {
    const metadata = { properties: { "confluent:version": "1" } };
    await imported("numbered", avro(record("N"), { metadata }), 43);
    await source.register("numbered", avro({ ...record("N"), doc: "second" }));
    expect((await source.getVersion("numbered")).metadata).toEqual({
      properties: { "confluent:version": "2" },
    });
    expect((await source.lookUp("numbered", avro(record("N")))).id).toBe(43);
  });

  it("removes a field of a config with null, and deletes through an alias", async () => {
    await put(source, "short", { alias: "gone", normalize: true, compatibility: "FULL" });
    expect(await put(source, "short", { normalize: null, compatibility: null })).toEqual({});
    expect(await source.request("GET", "/config/short")).toEqual({
      alias: "gone",
      compatibilityLevel: "BACKWARD",
    });
    for (const doc of ["a", "b"]) await source.register("gone", avro({ ...record("G"), doc }));
    expect(await source.request("DELETE", "/subjects/short/versions/LATEST")).toBe(2);
    expect(await source.deleteSubject("short")).toEqual([1]);
    const listed = await source.request(
      "GET",
      "/schemas?aliases=true&deleted=true&subjectPrefix=gone",
    );
    expect(listed).toMatchObject([1, 2].map(() => ({ aliases: ["short"], deleted: true })));
  });

  it("lets every reader find the schema and the references of a topic's context", async () => {
    const subject = ":.shop:pay-value";
    await source.register(":.shop:unit", avro(unit("EUR")));
    const strategy = { subjectNameStrategy: () => subject };
    const context = { topic: "pay" };
    const serialize = avroSerializer(source, { schema: USES_UNIT, references, ...strategy });
    const bytes = (await serialize({ unit: "EUR" }, context)) as Buffer;
    // The default context has the same id, text and GUID, with another symbol.
    const { guid = "", id } = await source.getVersion(subject);
    expect(await source.getVersion("load")).toMatchObject({ id, guid });

    const deserialize = schemaDeserializer(source);
    const { data, header } = frameInHeader(guid, Buffer.of(0), "AVRO");
    const headers = [{ key: "__value_schema_id", value: header }];
    expect(await deserialize(bytes, context)).toEqual({ unit: "EUR" });
    expect(await deserialize(bytes, { topic: "other" })).toEqual({ unit: "KG" });
    expect(await deserialize(data, { topic: "pay", headers })).toEqual({ unit: "EUR" });
    expect(await deserialize(data, { topic: "other", headers })).toEqual({ unit: "KG" });
    expect(await schemaDeserializer(source, strategy)(bytes, { topic: "other" })).toEqual({
      unit: "EUR",
    });
    const latest = avroSerializer(source, { useLatestVersion: true, ...strategy });
    expect(await latest({ unit: "EUR" }, context)).toEqual(bytes);

    const { bootstrapServers, httpUrl } = clusters[0] as Cluster;
    const raw = await source.register("raw", avro('"bytes"'));
    await using producer = new Producer({ bootstrapServers });
    await producer.send({ topic: "pay", value: bytes, key: frame(raw, Buffer.from("\x04hi")) });
    await producer.send({ topic: "pay", value: data, headers });
    const page = await fetch(`${httpUrl}/api/v1/topics/pay/records?from=beginning&decode=true`);
    expect(await page.json()).toMatchObject({
      records: [1, 2].map(() => ({ decodedValue: { unit: "EUR" } })),
    });
    const environment = {
      OTTLA_BOOTSTRAP_SERVERS: bootstrapServers.join(),
      OTTLA_REGISTRY_URL: httpUrl,
    };
    const consume = "consume pay --from beginning -e --bytes-length-prefix -f %k%v\\n";
    const { stdout } = await ottla(consume.split(" "), { environment });
    expect(stdout).toMatch(/^"hi"\{"unit":"EUR"\}\n.*\{"unit":"EUR"\}\n$/);
  });
});

describe("an imported schema with a fault", () => {
  const json = (schema: object): Schema => avro(schema, { schemaType: "JSON" });
  const proto = (text: string) => avro(`syntax = "proto3"; ${text}`, { schemaType: "PROTOBUF" });
  const to = (subject: string) => ({ references: [{ name: "Unit", subject, version: 1 }] });
  const decoded = async (id: number, bytes: string) =>
    await schemaDeserializer(source)(frame(id, Buffer.from(bytes)));

  it.each([
    [100, avro(USES_UNIT)],
    [101, avro(USES_UNIT, to("nowhere"))],
    [102, avro(USES_UNIT, to("odd-100"))],
    [103, proto("message {")],
    [104, proto('import "a.proto"; message Row { A a = 1; }')],
    [105, json({ properties: { a: "string" } })],
    [106, json({ $ref: "https://example.invalid/a.json" })],
    [107, json({ title: "x".repeat(1_100_000) })],
  ])("keeps its id %i, is found, and can be replaced", async (id, schema) => {
    const subject = `odd-${id}`;
    const invalid = { code: "INVALID_SCHEMA" };
    await expect(source.register(subject, schema)).rejects.toMatchObject(invalid);
    await imported(subject, schema, id);
    for (const format of ["", "serialized", "resolved"])
      expect(await source.request("GET", `/schemas/ids/${id}?format=${format}`)).toMatchObject(
        schema,
      );
    expect((await source.lookUp(subject, schema)).id).toBe(id);
    expect(await source.register(subject, schema)).toBe(id);
    expect((await source.checkCompatibility(subject, schema)).isCompatible).toBe(true);
    if (schema.schemaType === "JSON") expect(await decoded(id, "[1]")).toEqual([1]);
    else await expect(decoded(id, "\0")).rejects.toThrow(/^schema 10\d: |nowhere/);
    await expect(source.register(subject, json({ type: "string" }))).rejects.toThrow(
      /Version 1 cannot be compared, because it cannot be parsed: .* NONE/,
    );
    await source.deleteVersion(subject, 1);
    await source.register(subject, avro('"bytes"'));
  });

  it("is decoded for the console as far as possible, also after a restart", async () => {
    const cluster = clusters[0] as Cluster;
    await using producer = new Producer({ bootstrapServers: cluster.bootstrapServers });
    for (const id of [103, 105])
      await producer.send({ topic: "pay", value: frame(id, Buffer.from("[1]")) });
    await cluster.stopBroker(1);
    await cluster.startBroker(1);
    expect((await source.lookUp("odd-103", proto("message {"), { deleted: true })).id).toBe(103);
    const page = async () =>
      (await fetch(`${cluster.httpUrl}/api/v1/topics/pay/records?last=2`)).json();
    await expect.poll(page).toMatchObject({
      records: [{ valueSchema: { id: 103, error: expect.any(String) } }, { decodedValue: [1] }],
    });
  });

  it("works as any other if nothing uses the part that is missing", async () => {
    const row = (type: string) => `message Row { ${type} id = 1; }`;
    const hinted = proto(`import "hints.proto"; ${row("int32")}`);
    const stale = json({ type: "integer", definitions: { old: { $ref: "#/removed" } } });
    await imported("hinted", hinted, 110);
    await imported("stale", stale, 111);
    expect(await decoded(110, "\0\x08\x07")).toEqual({ id: 7 });
    const serialized = await source.request<Schema>("GET", "/schemas/ids/110?format=serialized");
    expect((await source.lookUp("hinted", serialized)).id).toBe(110);
    for (const [subject, stored, good, bad] of [
      ["hinted", hinted, proto(row("int64")), proto(row("string"))],
      ["stale", stale, json({ type: "number" }), json({ type: "string" })],
    ] as const) {
      await expect(source.register("new", stored)).rejects.toThrow(/hints.proto|#\/removed/);
      await expect(source.register(subject, bad)).rejects.toThrow("cannot read data of version 1");
      await source.register(subject, good);
    }
  });

  it("can be referred to by a new schema that does not use the missing part", async () => {
    const load = proto('import "Unit"; message Load { Row row = 1; }');
    await source.register("uses-hinted", { ...load, ...to("hinted") });
    await source.register("uses-stale", { ...json({ items: { $ref: "Unit" } }), ...to("stale") });
    const broken = { ...json({ items: { $ref: "Unit#/definitions/old" } }), ...to("stale") };
    await expect(source.register("new", broken)).rejects.toThrow("#/removed");
  });

  it("becomes complete when its reference arrives", async () => {
    const early = avro(USES_UNIT, to("late"));
    await imported("early", early, 120);
    expect((await source.lookUp("early", early)).id).toBe(120);
    await imported("late", avro(unit("T")), 121);
    expect((await source.lookUp("early", early)).id).toBe(120);
    expect(await decoded(120, "\0")).toEqual({ unit: "T" });
  });

  it("keeps its id if it refers to the latest version of its own or a later subject", async () => {
    for (const [id, subject, referred] of [
      [130, "self", "self"],
      [131, "ahead", "behind"],
    ] as const) {
      const schema = avro(USES_UNIT, toLatest(referred));
      await imported(subject, schema, id);
      if (referred !== subject) await source.register(referred, avro(unit("G")));
      expect(await source.register(subject, schema)).toBe(id);
      expect((await source.lookUp(subject, schema)).id).toBe(id);
    }
    await source.setCompatibility("NONE", "behind");
    const second = avro(' [ "Unit" ]', toLatest("behind"));
    const id = await source.register("behind", second);
    expect(await source.register("behind", second)).toBe(id);
    for (const permanent of [false, true]) await source.deleteSubject("ahead", { permanent });
  });

  it("may be empty, but not omitted", async () => {
    const empty = avro("", { schemaType: "PROTOBUF" });
    await expect(source.register("empty", empty)).rejects.toThrow("missing or empty");
    await imported("empty", proto("message Old {}"), 140);
    await imported("empty", { ...empty, metadata: { properties: { a: "b" } } }, 141);
    expect(await source.getById(141)).toMatchObject(empty);
    expect(await source.register("empty", empty)).toBe(141);
    await source.setMode("IMPORT", "omitted");
    const omitting = source.request("POST", "/subjects/omitted/versions", { id: 142 });
    await expect(omitting).rejects.toThrow("missing or empty");
    await source.setMode(null, "omitted");
  });

  it("may have the id 0, which otherwise means none", async () => {
    const place = { id: 0, version: 1 };
    expect(await source.register("not-zero", avro(unit("N")), place)).toBeGreaterThan(0);
    await source.setMode("IMPORT", "zero");
    expect(await source.register("zero", avro(unit("Z")), place)).toBe(0);
    await source.setMode(null, "zero");
    expect(await decoded(0, "\0")).toBe("Z");
  });

  it("can be deleted from a circle of references", async () => {
    await imported("hen", avro(USES_UNIT, to("egg")), 122);
    await imported("egg", avro(USES_UNIT, to("hen")), 123);
    for (const permanent of [false, true])
      for (const subject of ["hen", "egg"])
        expect(await source.deleteSubject(subject, { permanent })).toEqual([1]);
  });
});

describe("an import", () => {
  it("resumes after an interruption, and then the registries are equal", async () => {
    const metadata = { properties: { owner: "depot" } };
    await source.register("hidden", avro(record("H"), { metadata }));
    await put(source, "hidden", { alias: "load" });
    await put(source, ":.shop:", { compatibility: "FULL" });
    await put(source, "no-versions", { compatibility: "NONE" });
    await source.request("PUT", "/config", { compatibility: "FORWARD" });
    await source.setMode("READWRITE");
    await source.setMode("READONLY", "load");
    await source.setMode("READONLY", ":.empty:");
    const lastId = await source.register("last", avro(record("Last")));
    for (const permanent of [false, true]) await source.deleteSubject("last", { permanent });

    const progress = (phase: string, done: number): void => {
      if (phase === "importing versions" && done === 3) throw new Error("interrupted");
    };
    await expect(importSchemas(source, target, { ...QUIET, progress })).rejects.toThrow("interr");
    // A killed command leaves its modes behind.
    await target.setMode("IMPORT", undefined, { force: true });
    await target.setMode("IMPORT", "row", { force: true });

    const warnings: string[] = [];
    const warning = (text: string) => warnings.push(text);
    const result = await importSchemas(source, target, { ...QUIET, warning });
    expect(warnings.join()).toMatch(/odd-104 version 1 was imported, but .*"a.proto" is unknown/);
    expect(result).toMatchObject({ present: 3, failed: 0, differences: [], mode: "READWRITE" });
    expect(await everything(target)).toEqual(await everything(source));
    expect(await target.register("next", avro(record("Next")))).toBe(lastId + 1);
  });

  it("copies what is new behind a mode or an alias, and lists every difference", async () => {
    await source.setMode(null, "load");
    await source.register("load", avro({ ...USES_UNIT, doc: "taken id" }, { references }));
    await source.register("load", avro({ ...USES_UNIT, doc: "free id" }, { references }));
    await source.setMode("READONLY", "load");
    await source.deleteVersion("hidden", 1);
    await put(source, "hidden", { alias: "load" });
    await target.deleteSubject("limit");
    const [from, to] = clusters.map(({ httpUrl }) => httpUrl) as [string, string];
    const { code, stderr, stdout } = await ottla(["schema", "import", from, "--registry-url", to]);
    expect(code).toBe(3);
    expect(stderr).toContain("importing versions: 2 of 2");
    expect(stderr).toMatch(/error: load version 2 was not imported: id \d+ belongs to another/);
    expect(stdout.split("\n").slice(1)).toEqual([
      "compared source and target: 3 differences",
      "  limit version 1: it is soft-deleted only in the target",
      "  load version 2: it is missing in the target",
      "  next version 1: it is only in the target",
      "",
    ]);
    expect([await target.versions("hidden"), await target.getMode("load")]).toEqual([
      [1, 3],
      "READONLY",
    ]);
  });

  it("leaves out a version whose reference the target has refused", async () => {
    const refused = [{ name: "Load", subject: "load", version: 2 }];
    await source.register("truck", avro('["Load"]', { references: refused }));
    const failures: string[] = [];
    await importSchemas(source, target, { ...QUIET, failure: (text) => failures.push(text) });
    expect(failures.at(-1)).toContain(
      "truck version 1 was not imported: it refers to load version 2",
    );
    expect(await target.subjects()).not.toContain("truck");
  });

  it("never lets a reference name a schema of the target's own", async () => {
    await imported(":.own:pins", avro(USES_UNIT, toLatest("grows")), 50);
    await imported(":.own:grows", avro(unit("A")), 51);
    await imported(":.own:unit", avro(unit("KG", "T")), 52);
    await imported(":.own:load", avro(USES_UNIT, { references }), 53);
    await target.register(":.own:unit", avro(unit("T", "KG")));
    await target.setCompatibility("NONE", ":.own:grows");
    for (const schema of [unit("A"), unit("B", "A")])
      await target.register(":.own:grows", avro(schema));
    const failures: string[] = [];
    await importSchemas(source, target, { ...QUIET, failure: (text) => failures.push(text) });
    expect(failures.join()).toContain(
      ":.own:load version 1 was not imported: it refers to :.own:unit",
    );
    expect((await target.getVersion(":.own:pins")).references).toMatchObject([{ version: 1 }]);
  });

  it("finds the aliases of Confluent's registry, and keeps the effect of its configs", async () => {
    const subject = ":.old:orders";
    const version = { subject, version: 1, id: 7, schema: '"long"' };
    const answers: Record<string, unknown> = {
      "/subjects": [subject, ":.old:empty"],
      "/subjects/:.old:empty/versions": [1],
      "/subjects/:.old:empty/versions/1": {
        subject: ":.old:empty",
        version: 1,
        id: 6,
        schemaType: "PROTOBUF",
      },
      [`/subjects/${subject}/versions`]: [1, 2],
      [`/subjects/${subject}/versions/1`]: version,
      "/schemas": [{ ...version, aliases: [":.old:short"] }],
      "/config": { compatibilityLevel: "FULL", normalize: true },
      "/config/:.old:?defaultToGlobal=true": { compatibilityLevel: "BACKWARD" },
      "/config/:.old:short": { alias: "orders", compatibilityLevel: "BACKWARD", future: 1 },
      "/mode": { mode: "READONLY" },
    };
    const { url } = await fakeRegistry((request) => {
      const path = decodeURIComponent(request.slice("GET ".length));
      if (path.includes("/versions/2")) return UNAVAILABLE;
      const answer = answers[path] ?? answers[path.replace(/\?.*/, "")];
      return answer === undefined ? [404, { error_code: 40408, message: "none" }] : [200, answer];
    });
    const confluent = new SchemaRegistry({ url, retryTimeoutMs: 0 });
    const result = await importSchemas(confluent, target, QUIET);
    expect(result).toMatchObject({ imported: 2, failed: 1, mode: "READONLY" });
    expect(result.differences.filter(({ onlyInTarget }) => !onlyInTarget)).toMatchObject([
      { name: ":.old:short", message: "future is 1 in the source, and not set in the target" },
    ]);
    expect((await target.getVersion(":.old:short")).id).toBe(7);
    expect(await target.request("GET", `/config/${subject}?defaultToGlobal=true`)).toEqual({
      compatibilityLevel: "BACKWARD",
      normalize: false,
    });
  });
});
