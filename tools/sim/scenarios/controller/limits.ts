/** Topic limits and `controller_mutation_rate`, with requests through several brokers. */
import { Prng } from "../../../../src/core/base/prng.ts";
import type { ListenerApi } from "../../../../src/server/access/broker-api.ts";
import { MutationQuota } from "../../../../src/server/operations/admin/mutation-quota.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import { pressLimits } from "../../final-steps/limited-team.ts";
import type { Scenario } from "../scenario.ts";
import { type Script, scenario, TOPIC } from "../script/script.ts";

const validateOnly = false;

async function ask<Value>(
  script: Script,
  id: number,
  run: (api: ListenerApi) => Promise<Value>,
): Promise<Value | undefined> {
  const called = script.clients.call(id, "admin request", run);
  await script.until("the request is answered", () => called.settled);
  return called.value;
}

const limitedTeam = scenario(
  "topic-limits",
  "a limit survives a restart from snapshots, and holds against concurrent requests",
  { snapshotBytes: 600 },
  async (script) => {
    const limits = [{ prefix: TOPIC, minReplicationFactor: 3 }];
    await ask(script, 1, (api) =>
      api.controller("alter-topic-limits", { limits, validateOnly }, 5_000),
    );
    const { cluster } = script;
    await pressLimits(
      {
        cluster,
        prng: new Prng(1),
        topic: TOPIC,
        waitUntil: (what, holds) => script.until(what, holds),
      },
      15,
    );
    script.kill(1, 2, 3);
    script.start(1, 2, 3);
    await script.untilAtRest();
    const partitions = [{ topic: TOPIC, partition: 0, replicas: [1, 2] }];
    const reply = await ask(script, 1, (api) =>
      api.controller(
        "reassign-partitions",
        { partitions, allowReplicationFactorChange: true },
        5_000,
      ),
    );
    script.expectEqual("the answer", reply?.partitions[0]?.error?.code, "POLICY_VIOLATION");
  },
);

const mutationRate = scenario(
  "mutation-rate",
  "a client has one controller_mutation_rate on all brokers, and a refusal costs none of it",
  {},
  async (script) => {
    const entries = [
      { entity: { user: null }, operations: [{ key: "controller_mutation_rate", value: 0.25 }] },
    ];
    await ask(script, 1, (api) =>
      api.controller("alter-client-quotas", { entries, validateOnly }, 5_000),
    );
    await script.untilAtRest();
    const create = async (id: number, isStrict = true) => {
      const quota = new MutationQuota(anonymousCaller("PLAINTEXT", "10.0.0.1"), isStrict);
      const topics = [
        { name: `t${id}`, partitionsCount: 3, replicationFactor: 3, assignment: [], configs: {} },
      ];
      const reply = await ask(script, id, (api) =>
        api.controller("create-topics", { topics, validateOnly }, 5_000, quota),
      );
      return [reply?.topics[0]?.error?.code ?? "ok", Math.ceil(quota.throttleMs / 1_000)];
    };
    script.expectEqual("12 s of the quota overdraw its burst of 11 s", await create(1), ["ok", 0]);
    script.expectEqual("another broker refuses", await create(2), ["THROTTLING_QUOTA_EXCEEDED", 1]);
    await script.wait(1_000);
    script.expectEqual("the wait was enough", await create(2), ["ok", 0]);
    script.expectEqual("an old client is only delayed", await create(3, false), ["ok", 24]);
  },
);

export const LIMIT_SCENARIOS: readonly Scenario[] = [limitedTeam, mutationRate];
