/** Pins the bytes of the group formats: stored data and other clients depend on them. */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { STICKY } from "../../../../src/core/group/assignors/sticky.ts";
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from "../../../../src/core/group/classic/consumer-protocol.ts";
import {
  decodeGroupValue,
  decodeOffsetValue,
  encodeDepartureKey,
  encodeGroupKey,
  encodeGroupValue,
  encodeOffsetKey,
  encodeOffsetValue,
  offsetKeysOf,
} from "../../../../src/core/group/offsets-topic/records.ts";
import { filesBelow, importsOf } from "../../../tidy/source-files.ts";

const OFFSET = {
  offset: 5,
  leaderEpoch: 2,
  metadata: "né",
  commitTimestampMs: 1_000,
  expireTimestampMs: -1,
};
const MEMBER = {
  memberId: "m",
  instanceId: null,
  clientId: "c",
  clientHost: "h",
  rebalanceTimeoutMs: 3,
  sessionTimeoutMs: 4,
  subscription: Uint8Array.of(1),
  assignment: new Uint8Array(0),
};
const GROUP = {
  protocolType: "p",
  generation: 7,
  protocol: "r",
  leader: null,
  stateTimestampMs: 9,
  completing: false,
  members: [MEMBER],
};
const OWNED = [{ topic: "t", partitions: [0, 2] }];

function hex(bytes: Uint8Array | null): string {
  return Buffer.from(bytes ?? []).toString("hex");
}

it("encodes keys, and later keys do not overwrite earlier ones", () => {
  const keys = [encodeOffsetKey("g€", "t", 1), encodeGroupKey(""), encodeDepartureKey("g", "m")];
  expect(keys.map(hex)).toEqual(["0001000467e282ac00017400000001", "00020000", "271000016700016d"]);
});

it.each([
  ["without a topic id", OFFSET, "000300000000000000050000000200036ec3a900000000000003e8"],
  [
    "with a topic id",
    { ...OFFSET, topicId: "id" },
    "0004000000000000000500000002046ec3a900000000000003e801914e026964",
  ],
  [
    "with its own expiry",
    { ...OFFSET, leaderEpoch: -1, expireTimestampMs: 2_000 },
    "0001000000000000000500036ec3a900000000000003e800000000000007d0",
  ],
  [
    "with its own expiry and a topic id",
    { ...OFFSET, topicId: "id", expireTimestampMs: 2_000 },
    "0004000000000000000500000002046ec3a900000000000003e802914e026964944e0432303030",
  ],
  [
    "below -2^53",
    { ...OFFSET, offset: Number.MIN_SAFE_INTEGER, exactOffset: 1n - 2n ** 63n },
    "000380000000000000010000000200036ec3a900000000000003e8",
  ],
])("encodes an offset %s", (_, value, bytes) => {
  expect(hex(encodeOffsetValue(value))).toBe(bytes);
  expect(decodeOffsetValue(Uint8Array.from(Buffer.from(bytes, "hex")))).toEqual(value);
});

it.each([
  [
    "stable",
    GROUP,
    "000300017000000007000172ffff00000000000000090000000100016dffff0001630001680000000300000004000000010100000000",
  ],
  [
    "completing a rebalance",
    { ...GROUP, completing: true },
    "0004027000000007027200000000000000000902026d000263026800000003000000040201010001904e0101",
  ],
])("encodes a group that is %s", (_, value, bytes) => {
  expect(hex(encodeGroupValue(value))).toBe(bytes);
  expect(decodeGroupValue(Uint8Array.from(Buffer.from(bytes, "hex")))).toEqual(value);
});

it.each([
  [
    "with null fields",
    { topics: ["t"], userData: null, ownedPartitions: [], generationId: -1, rackId: null },
    "000300000001000174ffffffff00000000ffffffffffff",
  ],
  [
    "with all fields",
    {
      topics: ["t"],
      userData: Uint8Array.of(1),
      ownedPartitions: OWNED,
      generationId: 3,
      rackId: "a",
    },
    "00030000000100017400000001010000000100017400000002000000000000000200000003000161",
  ],
])("encodes a subscription %s", (_, value, bytes) => {
  expect(hex(encodeSubscription(value))).toBe(bytes);
  expect(decodeSubscription(Uint8Array.from(Buffer.from(bytes, "hex")))).toEqual(value);
});

it("encodes an assignment and the sticky assignor's user data", () => {
  const assignment = { partitions: OWNED, userData: null };
  expect(hex(encodeAssignment(assignment))).toBe(
    "000300000001000174000000020000000000000002ffffffff",
  );
  expect(decodeAssignment(encodeAssignment(assignment))).toEqual(assignment);
  expect(hex(STICKY.userData({ partitions: OWNED, generationId: 3 }))).toBe(
    "0000000100017400000002000000000000000200000003",
  );
});

it("reports a truncated value as corrupt", () => {
  const bytes = encodeGroupValue({ ...GROUP, completing: true });
  for (let length = 0; length < bytes.length; length++) {
    expect(() => decodeGroupValue(bytes.subarray(0, length))).toThrow(
      expect.objectContaining({ code: "CORRUPT_MESSAGE" }),
    );
  }
});

it("does not make the SDK load the generated Kafka messages", () => {
  const primitives = ["src/core/kafka-wire/reader.ts", "src/core/kafka-wire/writer.ts"];
  const files = [
    ...filesBelow("src/client", ".ts"),
    ...filesBelow("src/core/group", ".ts"),
    ...primitives,
  ];
  const used = files
    .flatMap(importsOf)
    .filter(({ target }) => /kafka-wire|gen\/kafka/.test(target))
    .map(({ target }) => target.split("/").at(-1));
  expect(new Set(used)).toEqual(new Set(["reader.ts", "writer.ts"]));
});

it("the keys of one commit equal those that are encoded one by one", async () => {
  const partitions = fc.array(fc.tuple(fc.constantFrom("a", "b", "", "né"), fc.integer()));
  const property = fc.property(fc.string({ unit: "grapheme" }), partitions, (groupId, all) => {
    const keyOf = offsetKeysOf(groupId);
    expect(all.map((each) => keyOf(...each))).toEqual(
      all.map((each) => encodeOffsetKey(groupId, ...each)),
    );
  });
  await fc.assert(property, { seed: 1 });
});
