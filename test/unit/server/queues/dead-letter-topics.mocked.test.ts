import { expect, test, vi } from "vitest";
import type * as Founding from "../../../../src/core/metadata/decide/found-cluster.ts";
import { GuardedBroker } from "../access/guard/guard-fixture.ts";

// The cluster starts at level 10, as one that release 0.3.0 has founded.
vi.mock("../../../../src/core/metadata/decide/found-cluster.ts", async (original) => {
  const { decideFoundCluster } = await original<typeof Founding>();
  return {
    decideFoundCluster: (...given: Parameters<typeof decideFoundCluster>) =>
      decideFoundCluster(...given).map((record) =>
        record.type === "feature-level" ? { ...record, level: 10 } : record,
      ),
  };
});

test("a dead-letter topic with the prefix is auto-created before the cluster's upgrade", async () => {
  const broker = await GuardedBroker.start(["jobs"], {
    "errors.deadletterqueue.auto.create.topics.enable": "true",
  });
  const root = broker.as("root");
  for (const name of ["dlq.mail", "other.mail"]) {
    const operations = [
      { key: "errors.deadletterqueue.topic.name", operation: "set", value: name },
    ] as const;
    const resources = [{ resource: "group", name, operations }] as const;
    await broker.settle(
      root.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    const member = { memberId: "m", memberEpoch: 0, rackId: null, clientId: "", clientHost: "" };
    await broker.settle(
      root.shareGroupHeartbeat({ ...member, groupId: name, subscribedTopicNames: ["jobs"] }),
    );
  }
  await broker.brokers.until(() => broker.brokers.topicsOf(1).includes("dlq.mail"));
  // No event shows that a topic is not created, so virtual time passes for another inspection.
  await broker.sleep(11_000);
  expect(broker.bare.image().metadataVersion).toBe(10);
  expect(broker.brokers.topicsOf(1).filter((name) => name.endsWith(".mail"))).toEqual(["dlq.mail"]);
});
