import { expect, test } from "vitest";
import { updateFeatures } from "../../../../src/api/kafka/handlers/cluster/update-features.ts";
import { decideUpgradeCluster } from "../../../../src/core/metadata/decide/upgrade-cluster.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";
import { upgradeCluster } from "../../../../src/server/operations/admin/upgrade-cluster.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

/** A cluster at level 2 whose brokers support up to these levels; the last broker is fenced. */
function imageOf(...highest: number[]) {
  const brokers = highest.map((level, index) => {
    const id = index + 1;
    return [id, { id, features: [1, level], fenced: id === highest.length }];
  });
  return { ...EMPTY_IMAGE, metadataVersion: 2, brokers: new Map(brokers) };
}
const decide = (image, metadataVersion?: number, validateOnly = false) =>
  decideUpgradeCluster(image, { metadataVersion, validateOnly });

test("raises to the highest level, or to the one asked for", () => {
  expect(decide(imageOf(4, 4))).toEqual({
    records: [{ type: "feature-level", name: "metadata.version", level: 4 }],
    reply: { previousMetadataVersion: 2, metadataVersion: 4 },
  });
  expect(decide(imageOf(4, 3), 3).records).toMatchObject([{ level: 3 }]);
});

test("writes nothing at the highest level, or when only validating", () => {
  expect(decide(imageOf(2, 2))).toMatchObject({ records: [], reply: { metadataVersion: 2 } });
  expect(decide(imageOf(3, 3), 3, true)).toMatchObject({
    records: [],
    reply: { metadataVersion: 3 },
  });
});

test.each([
  [undefined, "raised to 3: broker 2 supports 1 to 2, broker 3 supports 1 to 2 and is fenced"],
  [1, "cannot be lowered from 2 to 1"],
  [9, "no broker supports metadata.version 9; the highest level is 3"],
])("refuses the level %s", (level, message) => {
  expect(() => decide(imageOf(3, 2, 2), level)).toThrow(message);
});

test.each([
  [
    "ottla.metadata.version",
    3,
    { errorCode: 0, results: [{ feature: "ottla.metadata.version", errorCode: 0 }] },
  ],
  ["metadata.version", 30, { errorCode: 95, results: [] }],
  ["group.version", 3, { errorCode: 95, results: [] }],
])("UpdateFeatures of %s to %i", async (feature, maxVersionLevel, expected) => {
  const broker = {
    refusal: () => undefined,
    image: () => ({ metadataVersion: 13 }),
    upgradeCluster: async (request) => decideUpgradeCluster(imageOf(3), request).reply,
  };
  const request = {
    featureUpdates: [{ feature, maxVersionLevel }],
    timeoutMs: 1,
    validateOnly: false,
  };
  expect(await updateFeatures(request, { broker })).toMatchObject(expected);
});

test.each([
  ["ottla.metadata.version", 3, {}, 0, [3]],
  ["metadata.version", 33, {}, 0, []],
  ["metadata.version", 3, {}, 95, []],
  ["metadata.version", 34, {}, 95, []],
  ["metadata.version", 3, { upgradeType: 2 }, 95, []],
  ["metadata.version", 3, { allowDowngrade: true }, 95, []],
])(
  "UpdateFeatures keeps Kafka's levels apart: %s=%i %o",
  async (feature, maxVersionLevel, how, code, expected) => {
    const raised = [];
    const broker = {
      refusal: () => undefined,
      image: () => ({ metadataVersion: 13 }),
      upgradeCluster: async ({ metadataVersion }) => raised.push(metadataVersion),
    };
    const request = { featureUpdates: [{ feature, maxVersionLevel, ...how }], timeoutMs: 1 };
    expect((await updateFeatures(request, { broker })).errorCode).toBe(code);
    expect(raised).toEqual(expected);
  },
);

test.each([
  [3_000, { metadataVersion: 3 }],
  [60_000, { code: "NO_QUORUM" }],
])(
  "an upgrade waits 10 s for a controller that is elected after %i ms",
  async (afterMs, result) => {
    const { dispose, ports } = createMemoryPorts();
    const electedMs = ports.clock.monotonicMs() + afterMs;
    const context = {
      ports,
      config: { listeners: [], properties: new Map() },
      barrier: { pass: async () => ports.clock.monotonicMs() >= electedMs },
      image: () => imageOf(3),
      askController: async (request) => decideUpgradeCluster(imageOf(3), request).reply,
    };
    const outcome = upgradeCluster(context, { validateOnly: false }, 10_000);
    expect(await outcome.catch((error) => error)).toMatchObject(result);
    dispose();
  },
);
