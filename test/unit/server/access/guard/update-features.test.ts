import { expect, test } from "vitest";
import { ERRORS } from "../../../../../src/core/model/errors.ts";
import { GuardedBroker } from "./guard-fixture.ts";

test("UpdateFeatures checks the right before the request, as Kafka does", async () => {
  const broker = await GuardedBroker.start([]);
  const featureUpdates = [{ feature: "unknown", maxVersionLevel: 1, allowDowngrade: false }];
  const codeFor = async (user: string) =>
    (await broker.kafka(user, "UpdateFeatures", 1, { featureUpdates })).errorCode;
  expect(await codeFor("ann")).toBe(ERRORS.CLUSTER_AUTHORIZATION_FAILED.kafka);
  expect(await codeFor("root")).toBe(ERRORS.INVALID_UPDATE_VERSION.kafka);
});
