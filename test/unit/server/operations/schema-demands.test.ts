/** A leader's check of schema ids, against a registry whose reads the test controls. */
import { describe, expect, test } from "vitest";
import { hash } from "../../../../src/api/services/registry/log-follower.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { requireStorable } from "../../../../src/core/config/keys/levels.ts";
import type { TopicConfig } from "../../../../src/core/config/topic-config.ts";
import { effectiveTopicConfig } from "../../../../src/core/config/values.ts";
import type { SchemaDemand } from "../../../../src/core/model/schema-demand.ts";
import { BatchBuilder, type NewRecord } from "../../../../src/core/record/records.ts";
import { fieldsRefusal } from "../../../../src/core/record/schema-rule.ts";
import { FrameCheck } from "../../../../src/core/registry/frame-check.ts";
import { scopeRecord, versionRecord } from "../../../../src/core/registry/records.ts";
import { RegistryState } from "../../../../src/core/registry/state.ts";
import type { LogRecord, Version } from "../../../../src/core/registry/types.ts";
import { parseSchema } from "../../../../src/schema/formats.ts";
import { frame, frameInHeader, writeMessageIndexes } from "../../../../src/schema/framing.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import { DEAD_LETTERS } from "../../../../src/server/operations/produce/writer.ts";
import { compressed } from "../../../../src/simulation/world/sim-codecs.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { BrokerFixture } from "../broker/broker-fixture.ts";
import { image, partition, TOPIC } from "../replication/cluster-image.ts";

const caller = anonymousCaller("PLAINTEXT", "::1");
const SUBJECT = `${TOPIC}-value`;
const GUID = "00112233-4455-6677-8899-aabbccddeeff";
const BY_TOPIC: SchemaDemand = { value: "TopicNameStrategy" };
const ORDER = '{"type":"record","name":"shop.Order","fields":[]}';
const PROTO = 'syntax = "proto3"; package shop; message A { message B {} } message C {}';

type Records = readonly Partial<NewRecord>[];

function version(subject: string, id: number, more: Partial<Version> = {}): LogRecord {
  const content = { type: "AVRO", schema: ORDER, references: [] } as const;
  return versionRecord({ subject, id, version: id, deleted: false, ...content, ...more });
}

function withId(id: number, payload = utf8("x")): { value: Uint8Array } {
  return { value: frame(id, payload) };
}

async function start(log: LogRecord[], config: Partial<TopicConfig> = {}) {
  const fixture = await BrokerFixture.start(image([partition()]), {
    schemaDemand: BY_TOPIC,
    ...config,
  });
  const state = new RegistryState(hash);
  const registry = { loadsCount: 0, readsCount: 0, read: () => fixture.ports.timers.sleep(5) };
  const names = new Map<Version, object>();
  fixture.demands.loadRegistry = async () => {
    registry.loadsCount++;
    return {
      known: () => state,
      async current() {
        registry.readsCount++;
        const committed = [...log];
        await registry.read();
        for (const record of committed) state.apply(record);
        return state;
      },
      recordNames: (each) =>
        names.get(each) ??
        fixture.ports.timers
          .sleep(1)
          .then(() => names.set(each, parseSchema({ ...each, references: [] }).describe())),
    };
  };
  const batchOf = (records: Records, isCompressed = false) => {
    const builder = new BatchBuilder(256);
    for (const record of records)
      builder.append({ timestamp: 1_000, key: null, value: null, headers: [], ...record });
    return builder.seal({
      codec: isCompressed ? "gzip" : "none",
      compressed: isCompressed ? compressed("gzip", builder.section()) : undefined,
      crc32c: fixture.ports.codecs.crc32c,
      ...{ producerId: -1, producerEpoch: -1, baseSequence: -1 },
    });
  };
  const produce = (records: Records) =>
    fixture.produce(batchOf(records), { writer: clientWriter({ caller }) });
  const refused = async (records: Records) => {
    const { error, recordErrors = [] } = await produce(records);
    expect(error?.code).toBe(recordErrors.length === 0 ? undefined : "INVALID_RECORD");
    // The gateway and the scheduler apply the same rule to decoded records.
    const write = { topic: TOPIC, demand: config.schemaDemand ?? BY_TOPIC, caller };
    const checked = fixture.demands.check(write, (rule) =>
      records.flatMap((record) => fieldsRefusal(rule, { key: null, value: null, ...record }) ?? []),
    );
    const { world } = fixture.cluster.member(1).memory;
    const messages = await world.settle(Promise.resolve(checked));
    expect(messages).toEqual(recordErrors.map(({ message }) => message));
    return recordErrors.map(({ batchIndex }) => batchIndex);
  };
  return { batchOf, fixture, produce, refused, registry };
}

describe("which records pass", () => {
  test("those with a version of the subject, even a soft-deleted one, and nulls", async () => {
    const log = [version(SUBJECT, 1), version(SUBJECT, 2, { deleted: true }), version("other", 3)];
    const { fixture, produce, refused } = await start(log);
    expect(await refused([withId(1), withId(2), {}, { key: utf8("plain") }])).toEqual([]);
    const bad = [withId(3), withId(4), withId(-1), { value: utf8("{oops") }];
    const short = [{ value: new Uint8Array(0) }, { value: new Uint8Array(4) }];
    expect(await refused([withId(1), ...bad, ...short, withId(1)])).toEqual([1, 2, 3, 4, 5, 6]);
    expect(fixture.cluster.log(1).logEndOffset).toBe(4);
    expect((await produce([withId(1), withId(3)])).error?.message).toBe(
      `record 1: the value names schema 3, which is not a version of subject ${SUBJECT}; register the schema there, or use one of its versions (confluent.value.schema.validation) (invalid records in the batch: 1 of 2)`,
    );
  });

  test("keys have their own subject", async () => {
    const log = [version(SUBJECT, 1), version(`${TOPIC}-key`, 2)];
    const { refused } = await start(log, { schemaDemand: { key: "TopicNameStrategy" } });
    const keyed = (id: number) => ({ key: withId(id).value, value: utf8("plain") });
    expect(await refused([keyed(2), keyed(1), { value: utf8("plain") }])).toEqual([1]);
  });

  test("the last header with an id or a GUID takes the place of the prefix", async () => {
    const { refused } = await start([version(SUBJECT, 1, { guid: GUID })]);
    const { header: guid } = frameInHeader(GUID, utf8(""), "AVRO");
    const inHeaders = (value: Uint8Array, ...values: (Uint8Array | null)[]) => ({
      value,
      headers: values.map((each) => ({ key: "__value_schema_id", value: each })),
    });
    const [plain, good, unknown] = [utf8("plain"), withId(1).value, withId(9).value];
    const records = [
      inHeaders(plain, guid),
      { value: guid },
      inHeaders(plain, unknown, good),
      inHeaders(good, good, unknown),
      inHeaders(good, unknown, null),
      inHeaders(good, plain),
      { value: plain, headers: [{ key: "__key_schema_id", value: guid }] },
    ];
    expect(await refused(records)).toEqual([1, 3, 5, 6]);
  });

  test("a subject of another context counts only through an alias, with that context's ids", async () => {
    const log = [version(`:.team:${SUBJECT}`, 1), version("other", 2)];
    const { refused } = await start(log);
    expect(await refused([withId(1)])).toEqual([0]);
    log.push(scopeRecord("CONFIG", SUBJECT, { alias: `:.team:${SUBJECT}` }));
    expect(await refused([withId(1), withId(2)])).toEqual([1]);
  });

  test.each([
    ["RecordNameStrategy", ""],
    ["TopicRecordNameStrategy", `${TOPIC}-`],
  ] as const)(
    "%s takes the name of the record or of the indexed message",
    async (value, prefix) => {
      const proto = { type: "PROTOBUF", schema: PROTO, guid: GUID } as const;
      const log = [
        version(`${prefix}shop.Order`, 1),
        version(`${prefix}shop.A.B`, 2, proto),
        version(SUBJECT, 3, { schema: ORDER.replace("Order", "Refund") }),
      ];
      const { produce, refused } = await start(log, { schemaDemand: { value } });
      const message = (...indexes: number[]) => withId(2, writeMessageIndexes(indexes));
      const { header } = frameInHeader(GUID, writeMessageIndexes([0, 0]), "PROTOBUF");
      const inHeader = { value: utf8(""), headers: [{ key: "__value_schema_id", value: header }] };
      expect(await refused([withId(1), message(0, 0), inHeader])).toEqual([]);
      const others = [message(0), message(1), message(7), withId(2, utf8("")), withId(3)];
      expect(await refused([message(0, 0), ...others])).toEqual([1, 2, 3, 4, 5]);
      expect((await produce([message(1)])).error?.message).toContain(`subject ${prefix}shop.C;`);
    },
  );

  test("a refusal does not tell the name in a schema that the writer may not read", () => {
    const state = new RegistryState(hash);
    state.apply(version("secret", 1));
    const [hidden, unknown] = [1, 2].map((id) =>
      new FrameCheck({
        ...{ topic: "t", part: "value", strategy: "TopicRecordNameStrategy", state },
        namesOf: () => ({ name: "shop.Order" }),
        mayRead: () => false,
      }).refusal(withId(id).value, 0, 6, false),
    );
    expect(hidden).toContain("subject t-<record name>;");
    expect(hidden).toBe(unknown?.replace("schema 2", "schema 1"));
  });

  test("a compressed batch is checked although the broker trusts its producer", async () => {
    const log = [version(SUBJECT, 1)];
    const { batchOf, fixture } = await start(log, { validateCompressedBatches: false });
    const produce = (id: number) =>
      fixture.produce(batchOf([withId(id)], true), { writer: clientWriter({ caller }) });
    expect((await produce(1)).error).toBeUndefined();
    expect((await produce(2)).error?.code).toBe("INVALID_RECORD");
  });

  test("the batches that brokers write are exempt", async () => {
    const { batchOf, fixture } = await start([]);
    const letters = await fixture.produce(batchOf([{ value: utf8("{oops") }]), {
      writer: DEAD_LETTERS,
    });
    expect(letters.error).toBeUndefined();
  });
});

describe("reads of the registry", () => {
  test("it is not loaded before a record names a schema, and a known id needs no read", async () => {
    const { produce, registry } = await start([version(SUBJECT, 1)]);
    await produce([{}]);
    await produce([{ value: utf8("{oops") }]);
    expect(registry.loadsCount).toBe(0);
    for (let count = 0; count < 3; count++) await produce([withId(1)]);
    expect(registry).toMatchObject({ loadsCount: 1, readsCount: 1 });
  });

  test("a read that began before a batch arrived does not decide about it", async () => {
    const log: LogRecord[] = [];
    const { batchOf, fixture, produce } = await start(log);
    const early = fixture.producers.produce(
      fixture.one(batchOf([withId(1)]), { writer: clientWriter({ caller }) }),
    );
    await fixture.cluster.run(1);
    log.push(version(SUBJECT, 1));
    expect((await produce([withId(1)])).error).toBeUndefined();
    expect((await early).error?.code).toBe("INVALID_RECORD");
  });

  test("a flood of unknown ids shares its reads", async () => {
    const { batchOf, fixture, registry } = await start([]);
    const codes: unknown[] = [];
    for (let id = 1; id <= 500; id++) {
      void fixture.producers
        .produce(
          fixture.one(batchOf([withId(id), withId(-id)]), { writer: clientWriter({ caller }) }),
        )
        .then(({ error }) => codes.push(error?.code));
    }
    await fixture.cluster.until(() => codes.length === 500);
    expect(new Set(codes)).toEqual(new Set(["INVALID_RECORD"]));
    expect(registry.readsCount).toBe(2);
  });

  test("a read that fails or hangs gives a retriable error, and only the first batch waits for it", async () => {
    const { fixture, produce, registry } = await start([version(SUBJECT, 1)]);
    const { clock, timers } = fixture.ports;
    const codeOf = async () => (await produce([withId(1)])).error?.code;
    registry.read = () => Promise.reject(new Error("no leader"));
    expect(await codeOf()).toBe("LEADER_NOT_AVAILABLE");
    registry.read = () => timers.sleep(8_000);
    expect(await codeOf()).toBe("LEADER_NOT_AVAILABLE");
    const virtualMs = clock.monotonicMs();
    expect(await codeOf()).toBe("LEADER_NOT_AVAILABLE");
    expect(clock.monotonicMs()).toBe(virtualMs);
    await fixture.cluster.run(6_000);
    expect(await codeOf()).toBeUndefined();
  });
});

test("the settings take Confluent's values, and need level 14", () => {
  const settings = {
    "confluent.value.schema.validation": "TRUE",
    "confluent.value.subject.name.strategy":
      "io.confluent.kafka.serializers.subject.RecordNameStrategy",
    "confluent.key.schema.validation": "false",
  };
  const demandOf = (entries: [string, string][]) =>
    effectiveTopicConfig({ topic: new Map(entries), properties: new Map() }).schemaDemand;
  expect(demandOf(Object.entries(settings))).toEqual({ value: "RecordNameStrategy" });
  expect(demandOf(Object.entries(settings).slice(1))).toBeUndefined();
  for (const key of Object.keys(settings)) {
    expect(() => requireStorable(13, key)).toThrow("needs metadata.version 14");
    requireStorable(14, key);
  }
});
