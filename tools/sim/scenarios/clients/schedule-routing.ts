/** Scheduled records whose owner loses a right or exceeds a quota, or whose topic gains partitions. */

import { Producer } from "../../../../src/client/index.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { partitionOfKey } from "../../../../src/core/base/murmur2.ts";
import { SCHEDULED_TOPIC } from "../../../../src/core/model/internal-topics.ts";
import { BatchBuilder } from "../../../../src/core/record/records.ts";
import type { CallerApi } from "../../../../src/server/access/caller-api.ts";
import { ANONYMOUS, anonymousCaller } from "../../../../src/server/operations/caller.ts";
import { clientWriter } from "../../clients/client-writer.ts";
import { ACL_PROPERTIES, ADMIN, topicAcl } from "../../clients/programs/acl-users.ts";
import { ScheduleLedger } from "../../invariants/d-schedules.ts";
import type { Scenario } from "../scenario.ts";
import type { Script } from "../script/script.ts";
import { SCHEDULER, scheduleScenario, TARGET } from "./schedules.ts";

/** The simulated SDK is always anonymous, and passes no guard. */
function callAs<Result>(
  script: Script,
  id: number,
  principal: string,
  call: (api: CallerApi) => Promise<Result>,
): Promise<Result> {
  const { node, running } = script.broker(id);
  const api = running?.as?.({
    ...anonymousCaller("PLAINTEXT", "10.0.0.1"),
    principal,
  }) as CallerApi;
  return new Promise((resolve) =>
    node.incarnation?.later(0, "network", `request of ${principal}`, () => resolve(call(api))),
  );
}

const lostRight = scheduleScenario(
  "schedule-owner-loses-right",
  "records wait through a failover while their owner may not write, and then arrive in order",
  async (script, stage) => {
    const { admin } = stage;
    const acls = [topicAcl(ANONYMOUS, "write", TARGET)];
    const grant = () =>
      stage.done(callAs(script, 1, ADMIN, (api) => api.controller("create-acls", { acls }, 5_000)));
    await grant();
    await stage.schedule("first", 1_000);
    await stage.schedule("second", 4_000);
    await stage.done(
      callAs(script, 1, ADMIN, (api) => api.controller("delete-acls", { filters: acls }, 5_000)),
    );
    await script.wait(2_000);
    script.kill(SCHEDULER);
    await script.wait(4_000);
    const { schedules, stopped } = await stage.done(admin.listSchedules());
    script.expectEqual("delivered", stage.ledger.delivered(), []);
    script.expectEqual(
      "listed",
      schedules.map((each) => [each.owner, each.stopped?.reason]),
      Array(2).fill([ANONYMOUS, "unauthorized"]),
    );
    script.expectEqual(
      "counted",
      stopped.map(({ count }) => count),
      [2],
    );
    await grant();
    await stage.untilDelivered(1_000);
    script.expectEqual("the order", stage.ledger.delivered(), ["first", "second"]);
    script.start(SCHEDULER);
  },
  {},
  ACL_PROPERTIES,
);

const overQuota = scheduleScenario(
  "schedule-owner-over-quota",
  "a cron is held to its owner's quota, while another client's cron for the same partition is on time",
  async (script, stage) => {
    await stage.createTopic("ticks", [4, 3, 2]);
    const ticks = new ScheduleLedger(script.cluster, "ticks", true);
    const runs = (value: string) => ticks.delivered().filter((each) => each === value).length;
    const limit = (rate: number) =>
      stage.done(
        stage.admin.alterClientQuotas([
          { entity: { user: "big" }, values: { producer_byte_rate: rate } },
        ]),
      );
    const cron = (value: string) => ({
      topic: "ticks",
      cron: "* * * * * *",
      scheduleId: value,
      value,
    });
    const builder = new BatchBuilder(0);
    const headers = Object.entries({ topic: "ticks", cron: "* * * * * *", id: "big" }).map(
      ([name, value]) => ({ key: `ottla.schedule.${name}`, value: utf8(value) }),
    );
    builder.appendFields(0, "x".repeat(8_000), "big", headers);
    const { crc32c } = stage.options.environment.codecs;
    const batch = builder.seal({
      codec: "none",
      producerId: -1,
      producerEpoch: -1,
      baseSequence: -1,
      crc32c,
    });
    const one = {
      topic: SCHEDULED_TOPIC,
      partition: 0,
      batch,
      acks: -1,
      timeoutMs: 5_000,
    } as const;
    await limit(1_000);
    await script.wait(500);
    await stage.done(
      callAs(script, SCHEDULER, "User:big", (api) =>
        api.produce({ ...one, writer: clientWriter({ caller: api.caller }) }),
      ),
    );
    await stage.done(stage.producer.send(cron("small")));
    await script.wait(11_100);
    script.expectEqual("the runs", [runs("big"), runs("small") >= 11], [2, true]);
    const { stopped } = await stage.done(stage.admin.listSchedules());
    script.expectEqual(
      "the reason",
      stopped.map(({ reason }) => reason),
      ["throttled"],
    );
    await limit(1_000_000);
    await script.until("the raised quota applies", () => runs("big") >= 5, 3_000);
    for (const id of ["big", "small"]) await stage.done(stage.admin.cancelSchedule(cron(id)));
  },
);

const followsKey = scheduleScenario(
  "schedule-follows-its-key",
  "a topic gains a partition, and keyed records follow, also from a transaction that was open",
  async (script, stage) => {
    const key = [..."abcdefgh"].find((each) => partitionOfKey(each, 2) === 1) as string;
    const deliverAt = Math.ceil(stage.ledger.nowMs) + 8_000;
    const record = (value: string, laterMs = 0) => {
      stage.ledger.add(value, { deliverAt: deliverAt + laterMs });
      stage.ledger.settle(value, "must arrive");
      return { topic: TARGET, key, value, deliverAt: deliverAt + laterMs };
    };
    const producer = new Producer({ ...stage.options, transactionalId: "schedules" });
    await stage.done(stage.producer.send(record("before")));
    await stage.done(stage.producer.send({ ...record("pinned", 500), partition: 0 }));
    await stage.done(
      producer.transaction(async (transaction) => {
        await transaction.send(record("during", 100));
        await stage.admin.createPartitions({ topic: TARGET, partitions: 2 });
        await stage.options.environment.timers.sleep(500);
      }),
    );
    await stage.done(stage.producer.send(record("after")));
    await stage.done(producer.close());
    // A commit is answered before its markers are written.
    await script.wait(200);
    const { schedules } = await stage.done(stage.admin.listSchedules());
    script.expectEqual(
      "listed",
      schedules.map(({ partition }) => partition),
      [1, 1, 1, 0],
    );
    await stage.untilDelivered();
    script.expectEqual("partition 0, then 1", stage.ledger.delivered(), [
      "pinned",
      "before",
      "after",
      "during",
    ]);
  },
);

export const SCHEDULE_ROUTING_SCENARIOS: readonly Scenario[] = [lostRight, overQuota, followsKey];
