/** Three voters lose power during their migration. */
import { expect, test, vi } from "vitest";
import type * as Founding from "../../../../src/core/metadata/decide/found-cluster.ts";
import type * as Migration from "../../../../src/core/metadata/migration.ts";
import { LostMajority } from "../../../support/lost-majority.ts";

const release = vi.hoisted(() => ({ isOld: true }));

// While `release.isOld`, the brokers found a cluster at level 12, and leave it there.
vi.mock("../../../../src/core/metadata/decide/found-cluster.ts", async (original) => {
  const { decideFoundCluster } = await original<typeof Founding>();
  return {
    decideFoundCluster: (...given: Parameters<typeof decideFoundCluster>) =>
      decideFoundCluster(...given).map((record) =>
        record.type === "feature-level" ? { ...record, level: 12 } : record,
      ),
  };
});
vi.mock("../../../../src/core/metadata/migration.ts", async (original) => {
  const real = await original<typeof Migration>();
  return {
    ...real,
    needsMigration: (level: number) => !release.isOld && real.needsMigration(level),
    migrationRecords: (image) => (release.isOld ? [] : real.migrationRecords(image)),
  };
});
vi.mock("../../../../src/core/config/security/peer-authentication.ts", async (original) => ({
  ...(await original<object>()),
  supportedLevelsOf: () => (release.isOld ? [1, 12] : [13, 14]),
}));

const IDS = [1, 2, 3];

test.each([0, 1, 2, 4, 8, 16, 32])("%i ms after the election", async (afterMs) => {
  release.isOld = true;
  const cluster = await LostMajority.withOrders();
  const levels = () => IDS.map((id) => cluster.broker(id).image().metadataVersion);
  const electionsCount = () =>
    IDS.flatMap((id) => cluster.logOf(id).match(/became the active controller/g) ?? []).length;
  expect(levels()).toEqual([12, 12, 12]);
  cluster.crash(...IDS);

  release.isOld = false;
  const before = electionsCount();
  for (const id of IDS) await cluster.start(id);
  await cluster.until(() => electionsCount() > before);
  await cluster.world.runFor(afterMs);
  cluster.crash(...IDS);

  await cluster.run(IDS);
  expect(levels()).toEqual([13, 13, 13]);
  await cluster.produce(1, "orders", 1);
  expect(await cluster.readable(1, "orders")).toBe(11);
});
