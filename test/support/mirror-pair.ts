/** Two simulated clusters, and the mirror commands between them with the groups' positions. */
import { groupCompanion } from "../../src/cli/mirror/groups.ts";
import { Admin, type ClientOptions, Producer } from "../../src/client/index.ts";
import { DEFAULT_COPY_OPTIONS } from "../../src/mirror/core/options.ts";
import { demote, failover } from "../../src/mirror/failover.ts";
import type { GroupChoices } from "../../src/mirror/groups/group-checks.ts";
import { type PromoteOptions, promote } from "../../src/mirror/promote.ts";
import { planMirror, runMirror } from "../../src/mirror/run.ts";
import { World } from "../../src/simulation/world/world.ts";
import { processOn } from "../../tools/sim/backups/restored-cluster.ts";
import type { Cluster } from "../../tools/sim/cluster/cluster.ts";
import { mirrorProcess, startSite, TIMEOUT_MS } from "../../tools/sim/mirrors/sites.ts";

export interface Site {
  readonly cluster: Cluster;
  readonly options: ClientOptions;
  readonly admin: Admin;
  readonly producer: Producer;
}

interface Pair {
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
export function mirror(from: Site, to: Site, pattern = /^[^_]/, choices: GroupChoices = {}) {
  const { client, context, node } = mirrorProcess(
    from.cluster,
    to.cluster,
    `mirror-${++processesCount}`,
  );
  const groups = groupCompanion(context, client, () => true, choices);
  const options = {
    ...DEFAULT_COPY_OPTIONS,
    matches: (topic: string) => pattern.test(topic),
    companions: [groups],
  };
  const ignore = (): void => undefined;
  return {
    context,
    groups,
    run() {
      const warnings: string[] = [];
      void runMirror(context, {
        ...options,
        signal: new AbortController().signal,
        onWarning: (text) => warnings.push(text),
        onProgress: ignore,
      });
      return { warnings, kill: () => node.crash() };
    },
    plan: () => planMirror(context, options, options.companions),
    promote: (given: Partial<PromoteOptions> = {}) =>
      promote(context, {
        ...options,
        quietMs: 0,
        timeoutMs: TIMEOUT_MS,
        force: false,
        onDraining: ignore,
        ...given,
      }),
    failover: () => failover(context, options, TIMEOUT_MS),
    demote: () => demote(context, options),
  };
}
