/** Two simulated clusters, and the mirror commands between them with the groups' positions. */
import { Admin, type ClientOptions, Producer } from "../../src/client/index.ts";
import type { GroupChoices } from "../../src/mirror/groups/group-checks.ts";
import { World } from "../../src/simulation/world/world.ts";
import { processOn } from "../../tools/sim/backups/restored-cluster.ts";
import type { Cluster } from "../../tools/sim/cluster/cluster.ts";
import { type MirrorCommands, mirrorCommands } from "../../tools/sim/mirrors/commands.ts";
import { mirrorProcess, startSite } from "../../tools/sim/mirrors/sites.ts";

export interface Site {
  readonly cluster: Cluster;
  readonly options: ClientOptions;
  readonly admin: Admin;
  readonly producer: Producer;
}

export interface Pair {
  readonly a: Site;
  readonly b: Site;
  sleep(ms: number): Promise<void>;
  until(condition: () => unknown): Promise<void>;
}

let processesCount = 0;

export async function onTwoSites(
  script: (pair: Pair) => Promise<void>,
  settings: Record<string, string> = {},
  brokersCount = 1,
): Promise<void> {
  const world = new World(1);
  processesCount = 0;
  const properties = new Map(
    Object.entries({
      "group.initial.rebalance.delay.ms": "0",
      "offsets.topic.num.partitions": `${brokersCount}`,
      "transaction.state.log.num.partitions": "1",
      ...settings,
    }),
  );
  const start = async (name: string): Promise<Site> => {
    const cluster = await startSite(world, name, {
      brokersCount,
      properties,
      retentionCheckMs: 1_000,
    });
    const { options } = processOn(cluster, `client-${name}`);
    return { cluster, options, admin: new Admin(options), producer: new Producer(options) };
  };
  const [a, b] = [await start("a"), await start("b")];
  const { timers } = processOn(a.cluster, "script").ports;
  const sleep = (ms: number): Promise<void> => timers.sleep(ms);
  const until = async (condition: () => unknown): Promise<void> => {
    for (let left = 200; !(await condition()); await sleep(200))
      if (left-- === 0) throw new Error(`not reached: ${condition}`);
  };
  await world.settle(script({ a, b, sleep, until }), 600_000);
}

/** Each call is a new process. */
export function mirror(
  from: Site,
  to: Site,
  pattern?: RegExp,
  choices?: GroupChoices,
): MirrorCommands {
  return mirrorCommands(
    mirrorProcess(from.cluster, to.cluster, `mirror-${++processesCount}`),
    pattern,
    choices,
  );
}

/** The process gets no more records of this topic. Resolves when its first fetch fails. */
export function failFetches({ context: { source } }: MirrorCommands, topic: string): Promise<void> {
  const { fetch } = source;
  let onFailure: () => void;
  source.fetch = async (leader, positions, limits) => {
    const fetched = await fetch(leader, positions, limits);
    const error = { code: "KAFKA_STORAGE_ERROR", message: "a failed disk" } as const;
    if (positions.some((one) => one.topic === topic)) onFailure();
    return {
      ...fetched,
      partitions: fetched.partitions.map((one, at) =>
        positions[at]?.topic === topic ? { error } : one,
      ),
    };
  };
  return new Promise((resolve) => {
    onFailure = resolve;
  });
}
