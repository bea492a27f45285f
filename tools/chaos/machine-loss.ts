/** `--lose-machines`: one machine is lost for good, the cluster repairs itself, and then a second is lost. */
import { Admin } from "../../src/client/index.ts";
import type { Prng } from "../../src/core/base/prng.ts";
import type { ChaosCluster } from "./cluster.ts";
import type { Load } from "./load.ts";
import { until } from "./waiting.ts";

const MACHINES = 5;
/** Two of them are lost, so the quorum survives only if it is repaired in between. */
const VOTERS = 3;
const WRITES_MS = 60_000;
const REPAIR_MS = 300_000;
const NEW_ACKS = 20;

const machineOf = (id: number): string => `machine-${((id - 1) % MACHINES) + 1}`;

export const MACHINES_LAYOUT = {
  brokers: 2 * MACHINES,
  voters: VOTERS,
  small: undefined,
  // `deploy/compose.yaml` has only three brokers.
  composeFiles: [],
  propertiesOf: (id: number) => ({
    "broker.machine": machineOf(id),
    "auto.repair.after.ms": "20000",
    "listener.security.protocol.map": "API:HTTP",
  }),
} as const;

export interface MachineLoss {
  readonly cluster: ChaosCluster;
  /** The first one writes to `topic`. */
  readonly loads: readonly Load[];
  readonly topic: string;
  readonly prng: Prng;
  readonly say: (text: string) => void;
}

/** Says what is still wrong. */
type Check = () => Promise<string | undefined>;

/** Returns the first promise that the cluster broke. */
export async function loseMachines(on: MachineLoss): Promise<string | undefined> {
  const { cluster, loads, prng, say, topic } = on;
  await using admin = new Admin({
    bootstrapServers: cluster.bootstrapServers,
    requestTimeoutMs: WRITES_MS / 2,
  });
  const lost: number[] = [];
  const expect = async (what: string, timeoutMs: number, check: Check) => {
    let problem: string | undefined;
    const holds = async (): Promise<boolean> => {
      problem = await check().catch(String);
      return problem === undefined;
    };
    if (await until(holds, { timeoutMs, periodMs: 500 })) say(what);
    return problem && `expected within ${timeoutMs / 1000} s that ${what}, but ${problem}`;
  };
  const inSyncOn = (count: number, timeoutMs: number) =>
    expect(`every partition is in sync on ${count} machines`, timeoutMs, () =>
      weakPartition(admin, lost, count),
    );
  const takesWrites = () => expect("the load's partitions take writes", WRITES_MS, newAcks(loads));
  const lose = async (broker: number) => {
    const ids = cluster.ids.filter((id) => machineOf(id) === machineOf(broker));
    await cluster.kill(ids);
    lost.push(...ids);
    say(`${machineOf(broker)} is lost for good, with brokers ${ids.join(" and ")}`);
    return (await inSyncOn(2, WRITES_MS)) ?? (await takesWrites());
  };

  const hasAllVoters = () =>
    expect(`${VOTERS} voters run`, REPAIR_MS, async () => {
      const { voters = [] } = (await admin.describeCluster()).quorum ?? {};
      const ids = voters.map(({ id }) => id);
      const machines = new Set(ids.filter((id) => !lost.includes(id)).map(machineOf));
      return ids.length === VOTERS && machines.size === VOTERS
        ? undefined
        : `the voters are ${ids}`;
    });

  // Both machines have a voter, and a replica of one partition, which would take no writes without the repair.
  const [described] = await admin.describeTopics([topic]);
  const besideVoters = (described?.partitions ?? [])
    .map(({ replicas }) => replicas.filter((id) => (id - 1) % MACHINES < VOTERS))
    .filter(({ length }) => length >= 2);
  if (besideVoters.length === 0) return "no partition has replicas on two voters' machines";
  const [first = 0, second = 0] = prng.shuffle(prng.pick(besideVoters));
  return (
    (await takesWrites()) ??
    (await inSyncOn(3, WRITES_MS)) ??
    (await lose(first)) ??
    (await inSyncOn(3, REPAIR_MS)) ??
    (await hasAllVoters()) ??
    (await lose(second)) ??
    (await hasAllVoters()) ??
    (await inSyncOn(3, REPAIR_MS)) ??
    (await takesWrites())
  );
}

/** Includes the internal topics. */
async function weakPartition(
  admin: Admin,
  lost: readonly number[],
  machinesCount: number,
): Promise<string | undefined> {
  for (const { name, partitions } of await admin.listTopics()) {
    for (const { isr, partition, replicas } of partitions) {
      const isSpread = new Set(isr.map(machineOf)).size >= machinesCount;
      if (isSpread && !isr.some((id) => lost.includes(id))) continue;
      return `${name}-${partition} has the replicas ${replicas.join()} and the ISR ${isr.join()}`;
    }
  }
  return undefined;
}

function newAcks(loads: readonly Load[]): Check {
  for (const load of loads) load.resetGaps();
  return async () => {
    const silent = loads.flatMap((load) =>
      load.partitions.filter((at) => load.acks(at) < NEW_ACKS),
    );
    return silent.length === 0 ? undefined : `${silent.length} of them take none`;
  };
}
