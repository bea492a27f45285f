import { expect, test } from "vitest";
import { decideAlterConfigs } from "../../../../src/core/metadata/decide/alter-configs.ts";
import { MetadataDelta } from "../../../../src/core/metadata/delta.ts";
import { GroupConfigs } from "../../../../src/core/metadata/group-configs.ts";
import { EMPTY_IMAGE, type MetadataImage } from "../../../../src/core/metadata/image.ts";

const IMAGE: MetadataImage = { ...EMPTY_IMAGE, metadataVersion: 13 };
const properties = new Map<string, string>();

function alter(settings: Record<string, string>, image = IMAGE, name = "g") {
  const operations = Object.entries(settings).map(
    ([key, value]) => ({ key, value, operation: "set" }) as const,
  );
  const request = {
    resources: [{ resource: "group" as const, name, operations }],
    validateOnly: false,
  };
  const { records, reply } = decideAlterConfigs(image, request, { properties });
  const delta = new MetadataDelta(image);
  delta.replayAll(records);
  return { records, error: reply.resources[0]?.error, image: delta.apply(1, 1) };
}

test.each([
  ["share.paused", "true"],
  ["share.retry.backoff.ms", "100"],
  ["share.delivery.count.limit", "1"],
  ["share.delivery.count.limit", "50"],
])("%s=%s is stored", (key, value) => {
  expect(alter({ [key]: value }).records).toHaveLength(1);
});

test("an override beats the broker's value, for its group only", () => {
  const { image } = alter({
    "share.record.lock.duration.ms": "20000",
    "share.auto.offset.reset": "by_duration:P1DT1H1M1.5S",
  });
  const given = new Map([["group.share.record.lock.duration.ms", "40000"]]);
  const configs = new GroupConfigs({ properties: given });
  expect(configs.of(image, "g").share).toMatchObject({
    lockDurationMs: 20_000,
    autoOffsetReset: 90_061_500,
  });
  expect(configs.of(image, "h").share).toMatchObject({
    lockDurationMs: 40_000,
    autoOffsetReset: "earliest",
  });
  expect(configs.of(IMAGE, "g").share.lockDurationMs).toBe(40_000);
});

test("a stored override is clamped to bounds that changed later", () => {
  const { image } = alter({ "consumer.session.timeout.ms": "60000" });
  const given = new Map([["group.consumer.max.session.timeout.ms", "50000"]]);
  expect(new GroupConfigs({ properties: given }).of(image, "g").consumer.sessionTimeoutMs).toBe(
    50_000,
  );
});

test("members heartbeat within their session, whatever the broker's two values are", () => {
  const given = new Map([["group.share.session.timeout.ms", "900"]]);
  expect(new GroupConfigs({ properties: given }).of(IMAGE, "g").share.heartbeatIntervalMs).toBe(
    300,
  );
});

test.each([
  ["share.record.lock.duration.ms", "2000", /at least 15000 \(group.share.min.record.lock/],
  ["share.partition.max.record.locks", "5000", /at most 4000/],
  ["share.delivery.count.limit", "51", /at most 50/],
  ["share.auto.offset.reset", "none", /earliest, latest, or by_duration/],
  ["share.auto.offset.reset", "by_duration:PT", /ISO 8601/],
  ["share.auto.offset.reset", "by_duration:-PT1H", /ISO 8601/],
  ["share.isolation.level", "committed", /one of read_committed/],
  ["errors.deadletterqueue.topic.name", "__consumer_offsets", /reserved/],
  ["errors.deadletterqueue.topic.name", "_schemas", /reserved/],
  ["errors.deadletterqueue.topic.name", "a b", /errors.deadletterqueue.topic.name: /],
  ["retention.ms", "1", /it is a topic key/],
])("%s=%s is refused", (key, value, message) => {
  const { error, records } = alter({ "share.renew.acknowledge.enable": "false", [key]: value });
  expect([error?.code, records]).toEqual(["INVALID_CONFIG", []]);
  expect(error?.message).toMatch(message);
});

test("a group id is required", () => {
  expect(alter({}, IMAGE, "").error?.code).toBe("INVALID_REQUEST");
});
