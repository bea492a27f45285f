/** A team changes its topics through all brokers at once, while its limit changes. C17 judges the result. */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { ListenerApi } from "../../../src/server/access/broker-api.ts";
import { ScriptedClients } from "../scenarios/script/scripted-clients.ts";
import type { FinalStep } from "./final-step.ts";

type Request = (api: ListenerApi) => Promise<unknown>;

const NAMES = ["team.a", "team.b", "team.c", "team.d"];
const TIMEOUT_MS = 5_000;
const validateOnly = false;

export async function pressLimits(
  { cluster, prng, topic, waitUntil }: FinalStep,
  roundsCount = 3,
): Promise<void> {
  const clients = new ScriptedClients(cluster, { topic, minIsr: 1 });
  const send = async (requests: readonly Request[]): Promise<void> => {
    const calls = requests.map((request) =>
      clients.call(prng.pick(cluster.brokers).id, "a team's request", request),
    );
    await waitUntil("a team is answered", () => calls.every(({ settled }) => settled));
  };
  for (let round = 0; round < roundsCount; round++) {
    const limits = [
      {
        prefix: "team.",
        maxPartitions: prng.between(2, 6),
        minReplicationFactor: prng.between(2, 3),
        maxRetentionMs: prng.pick([60_000, 120_000]),
        deletionProtection: prng.chance(1, 3),
      },
    ];
    await send([
      (api) => api.controller("alter-topic-limits", { limits, validateOnly }, TIMEOUT_MS),
    ]);
    await send(Array.from({ length: 10 }, () => drawRequest(prng)));
  }
  await waitUntil(
    "the team's topics come to rest",
    () => cluster.atRest && cluster.strays.length === 0,
  );
}

function drawRequest(prng: Prng): Request {
  const name = prng.pick(NAMES);
  const partitionsCount = prng.between(1, 3);
  const value = prng.pick(["60000", "60000", "120000", "-1"]);
  const shape = { partitionsCount, replicationFactor: prng.between(2, 3), assignment: [] };
  const topics = NAMES.map((each) => ({
    name: each,
    ...shape,
    configs: { "retention.ms": value },
  }));
  const operations = [{ key: "retention.ms", operation: "set", value }] as const;
  const resources = [{ resource: "topic", name, operations }] as const;
  const growth = { topic: name, partitionsCount, assignment: [], validateOnly };
  return prng.pick<Request>([
    (api) => api.controller("create-topics", { topics, validateOnly }, TIMEOUT_MS),
    (api) => api.controller("create-partitions", growth, TIMEOUT_MS),
    (api) => api.controller("alter-configs", { resources, validateOnly }, TIMEOUT_MS),
    (api) => api.controller("delete-topics", { topics: [{ name }] }, TIMEOUT_MS),
  ]);
}
