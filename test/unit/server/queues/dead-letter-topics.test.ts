import { expect, test } from "vitest";
import { ACKNOWLEDGE } from "../../../../src/core/share-partition/acknowledgements.ts";
import { clientWriter } from "../../../../tools/sim/clients/client-writer.ts";
import { makeBatch } from "../../../support/storage.ts";
import { GuardedBroker } from "../access/guard/guard-fixture.ts";

test("a dead-letter topic is auto-created for a waiting letter, if it has the prefix", async () => {
  const broker = await GuardedBroker.start(["jobs"], {
    "errors.deadletterqueue.auto.create.topics.enable": "true",
  });
  const root = broker.as("root");
  const { bytes: batch } = makeBatch({ baseOffset: 0 });
  await broker.settle(
    root.produce({
      topic: "jobs",
      partition: 0,
      batch,
      acks: -1,
      timeoutMs: 5_000,
      writer: clientWriter(),
    }),
  );
  const job = { topicId: broker.bare.image().topicIds.get("jobs")!, partition: 0 };
  for (const name of ["dlq.mail", "other.mail"]) {
    const operations = [
      { key: "errors.deadletterqueue.topic.name", operation: "set", value: name },
    ] as const;
    const resources = [{ resource: "group", name, operations }] as const;
    await broker.settle(
      root.controller("alter-configs", { resources, validateOnly: false }, 5_000),
    );
    const member = { groupId: name, memberId: "m" };
    const joining = { memberEpoch: 0, rackId: null, clientId: "", clientHost: "" };
    await broker.settle(
      root.shareGroupHeartbeat({ ...member, ...joining, subscribedTopicNames: ["jobs"] }),
    );
    const session = { ...member, connection: { closed: false, onClose: () => () => undefined } };
    const limits = { maxWaitMs: 5_000, maxBytes: 1_000, maxRecords: 1, isRecordLimitStrict: true };
    const partitions = [{ ...job, acknowledgements: [] }];
    const fetch = { ...session, ...limits, sessionEpoch: 0, partitions, forgotten: [] };
    await broker.settle(root.shareFetch(fetch).done);
    const acknowledgements = [{ firstOffset: 0, lastOffset: 0, types: [ACKNOWLEDGE.reject] }];
    const rejection = { ...session, sessionEpoch: 1, partitions: [{ ...job, acknowledgements }] };
    const { partitions: rejected } = await broker.settle(root.shareAcknowledge(rejection));
    expect(rejected.map(({ acknowledgeError }) => acknowledgeError)).toEqual([undefined]);
  }
  await broker.brokers.until(() => broker.brokers.topicsOf(1).includes("dlq.mail"));
  // No event shows that a topic is not created, so virtual time passes for another inspection.
  await broker.sleep(11_000);
  expect(broker.brokers.topicsOf(1).filter((name) => name.endsWith(".mail"))).toEqual(["dlq.mail"]);
});
