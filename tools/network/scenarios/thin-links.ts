/** Links that bulk data fills. They never fail, so nothing may be taken for dead. */
import { setTimeout as sleep } from "node:timers/promises";
import { TOPICS } from "../clients/workload.ts";
import type { Hosts, Link } from "../hosts/network.ts";
import type { Stage } from "../stage/stage.ts";
import { PATIENT_CONTROLLER, type Scenario } from "./scenario.ts";

const FULL_MS = 30_000;
const THIN = { megabitsPerSecond: 5, pipe: "client" };
const FAST = { megabitsPerSecond: 200, queueMs: 50, pipe: "client" };
/** What the thin link carries in 48 s. */
const BACKLOG_MEGABYTES = 30;
/** What crosses the fast link before it turns thin, so that the windows have grown. */
const FAST_MEGABYTES = 40;
const QUEUES = [
  { depth: "shallow", queueMs: 30 },
  { depth: "deep", queueMs: 1_000 },
] as const;
const CLIENT_SETUP = { settings: PATIENT_CONTROLLER };

async function staysCalm(stage: Stage): Promise<void> {
  await sleep(FULL_MS / 2);
  await Promise.all([stage.workGoesOn("while the link is full"), sleep(FULL_MS / 2)]);
  await stage.expectCalm();
}

/** Only the way down is limited, so the producer writes much faster than the readers read. */
function writeBacklog(stage: Stage, topic: string, megabytes: number): void {
  void stage.clients.bulk({ topic, goesOn: (sent) => sent < megabytes });
}

/** The producer writes as fast as it can, until the scenario ends. */
function flood(stage: Stage): void {
  void stage.clients.bulk({ topic: TOPICS.events, goesOn: () => true });
}

async function limit(stage: Stage, way: "down" | "up", link: Partial<Link>): Promise<void> {
  const { cluster, network } = stage;
  await network.between(network.client, cluster.hosts, { roundTripMs: 100 });
  if (way === "down") await network.oneWay(cluster.hosts, network.client, link);
  else await network.oneWay(network.client, cluster.hosts, link);
}

async function awaitFastBytes(stage: Stage, from: Hosts, to: Hosts): Promise<void> {
  const before = await stage.network.bytes(from, to);
  await stage.eventually(`${FAST_MEGABYTES} MB cross the fast link`, async () => {
    const megabytes = ((await stage.network.bytes(from, to)) - before) / 1e6;
    return megabytes < FAST_MEGABYTES ? [`${megabytes} MB did`] : [];
  });
}

/** Each broker's uplink to the others has this bandwidth. */
async function limitBrokers({ cluster, network }: Stage, link: Partial<Link>): Promise<void> {
  for (const host of cluster.hosts)
    await network.oneWay(host, cluster.hosts, { ...link, delayMs: 10, pipe: host.name });
}

export const THIN_LINKS: readonly Scenario[] = [
  ...QUEUES.flatMap(({ depth, queueMs }): Scenario[] => [
    {
      name: `thin-down-${depth}`,
      description: `a consumer reads a backlog over 5 Mbit/s, with a queue of ${queueMs} ms`,
      quick: depth === "deep",
      setup: CLIENT_SETUP,
      async play(stage) {
        await stage.startClients();
        // The whole backlog exists before the first fetch, so each response is as large as it may be.
        await stage.withConsumerPaused(async () => {
          const goesOn = (sent: number): boolean => sent < BACKLOG_MEGABYTES;
          await stage.clients.bulk({ topic: TOPICS.events, goesOn });
          await limit(stage, "down", { ...THIN, queueMs });
        });
        await staysCalm(stage);
      },
    },
    {
      name: `thin-up-${depth}`,
      description: `a producer fills 5 Mbit/s, with a queue of ${queueMs} ms`,
      setup: CLIENT_SETUP,
      async play(stage) {
        await stage.startClients();
        await limit(stage, "up", { ...THIN, queueMs });
        flood(stage);
        await staysCalm(stage);
      },
    },
    {
      name: `thin-brokers-${depth}`,
      description: `replication fills each broker's 20 Mbit/s, with a queue of ${queueMs} ms`,
      async play(stage) {
        await stage.startClients();
        await limitBrokers(stage, { megabitsPerSecond: 20, queueMs });
        flood(stage);
        await staysCalm(stage);
      },
    },
  ]),
  {
    name: "thin-down-jobs",
    description: "a worker takes large jobs over 5 Mbit/s, and renews its locks",
    setup: CLIENT_SETUP,
    async play(stage) {
      await stage.startClients();
      await limit(stage, "down", { ...THIN, queueMs: 200 });
      writeBacklog(stage, TOPICS.jobs, BACKLOG_MEGABYTES);
      await staysCalm(stage);
    },
  },
  {
    name: "turns-thin-down",
    description: "a consumer's link falls from 200 to 5 Mbit/s",
    setup: CLIENT_SETUP,
    async play(stage) {
      await stage.startClients();
      await limit(stage, "down", FAST);
      writeBacklog(stage, TOPICS.events, FAST_MEGABYTES + 2 * BACKLOG_MEGABYTES);
      await awaitFastBytes(stage, stage.cluster.hosts, stage.network.client);
      await limit(stage, "down", { ...THIN, queueMs: 200 });
      await staysCalm(stage);
    },
  },
  {
    name: "turns-thin-up",
    description: "a producer's link falls from 200 to 5 Mbit/s",
    setup: CLIENT_SETUP,
    async play(stage) {
      await stage.startClients();
      await limit(stage, "up", FAST);
      flood(stage);
      await awaitFastBytes(stage, stage.network.client, stage.cluster.hosts);
      await limit(stage, "up", { ...THIN, queueMs: 200 });
      await staysCalm(stage);
    },
  },
  {
    name: "turns-thin-brokers",
    description: "each broker's link falls from 200 to 20 Mbit/s",
    async play(stage) {
      await stage.startClients();
      await limitBrokers(stage, FAST);
      flood(stage);
      await awaitFastBytes(stage, stage.cluster.hosts, stage.cluster.hosts);
      await limitBrokers(stage, { megabitsPerSecond: 20, queueMs: 200 });
      await staysCalm(stage);
    },
  },
];
