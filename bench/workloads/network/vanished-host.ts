/**
 * The host of a partition's leader vanishes without a reset, while all clients write and read. That
 * broker is also the active controller.
 *
 * Each client runs as a probe of `probes/`, with a producer and a consumer for each group that it is
 * given. A probe prints `producer GROUP` after an acknowledgement and `consumer GROUP` after a read.
 */
import { fileURLToPath } from "node:url";
import { until } from "../../../tools/chaos/waiting.ts";
import { installPipPython } from "../../../tools/compat/confluent-kafka.ts";
import { CACHE_DIRECTORY, LongRun } from "../../../tools/compat/programs.ts";
import {
  acknowledged,
  controllerOf,
  coordinatorOf,
  createTopic,
  leaderOf,
} from "../../peers/kafka-requests.ts";
import { wait } from "../../peers/programs.ts";
import { launcherOf } from "../../peers/toolchain.ts";
import type { Figure } from "../../report.ts";
import type { Brokers, Site } from "./site.ts";

const PROBES = "bench/workloads/network/probes";
const ROLES = ["producer", "consumer"] as const;
const TOPICS_MAX = 50;
const FEED_PERIOD_MS = 250;
const START_MS = 120_000;
const WATCH_MS = 90_000;
/** A client that is silent for this long at the end has not resumed. */
const SILENT_MS = 5_000;

/** The settings that docs/networks.md recommends. */
const RECOMMENDED = {
  librdkafka: ["socket.timeout.ms=10000", "socket.connection.setup.timeout.ms=5000"],
  Java: ["request.timeout.ms=10000", "socket.connection.setup.timeout.ms=5000"],
  kafkajs: ["requestTimeout=10000", "metadataMaxAge=10000"],
} as const;

interface Probe {
  readonly name: string;
  readonly command: readonly string[];
  readonly settings: readonly string[];
}

type Row = readonly [name: string, pauses: readonly Pause[]];

/** The longest time between two events. */
class Pause {
  #lastMs = performance.now();
  #longestMs = 0;

  event(): void {
    this.#longestMs = this.longestMs;
    this.#lastMs = performance.now();
  }

  reset(): void {
    this.#longestMs = 0;
  }

  get silentMs(): number {
    return performance.now() - this.#lastMs;
  }

  get longestMs(): number {
    return Math.max(this.#longestMs, this.silentMs);
  }
}

export async function vanishedHost({ scale }: Site, brokers: Brokers): Promise<Figure[]> {
  const addresses = brokers.kafkaBootstrapServers;
  const { topic, leader } = await topicOfController(addresses);
  const feed = new Pause();
  const witness = addresses[leader % addresses.length] as string;
  // These writes ask for the leader each time, so the consumers have records as early as possible.
  setInterval(async () => {
    if (await acknowledged(witness, topic).catch(() => false)) feed.event();
  }, FEED_PERIOD_MS);
  const started = (await probesOf(brokers, leader)).map(async (probe, at) =>
    start(probe, topic, await groupOnEachBroker(addresses, `probe-${at}`)),
  );
  const rows: Row[] = [
    ["a client that asks for the leader each time", [feed]],
    ...(await Promise.all(started)).flat(),
  ];
  if ((await leaderOf(addresses, topic)) !== leader || (await controllerOf(addresses)) !== leader) {
    throw new Error("the leader or the controller changed while the clients started");
  }
  await brokers.hosts[leader - 1]?.vanish();
  for (const pause of rows.flatMap(([, pauses]) => pauses)) pause.reset();
  await wait(WATCH_MS * scale);
  return rows.map(([name, pauses]) => {
    const stuckCount = pauses.filter(({ silentMs }) => silentMs > SILENT_MS).length;
    return {
      name: `vanished leader of ${brokers.name}: ${name}`,
      unit: "s",
      values: pauses.map(({ longestMs }) => longestMs / 1_000),
      ...(stuckCount > 0 && {
        note: `${stuckCount} of ${pauses.length} had not resumed at the end`,
      }),
    };
  });
}

/** Creates topics of one partition until the active controller leads one. */
async function topicOfController(
  addresses: readonly string[],
): Promise<{ readonly topic: string; readonly leader: number }> {
  for (let count = 0; count < TOPICS_MAX; count++) {
    const topic = `probed-${count}`;
    await createTopic(addresses, topic, { partitions: 1 });
    const leader = await leaderOf(addresses, topic);
    if (leader === (await controllerOf(addresses))) return { topic, leader };
  }
  throw new Error(`the controller leads none of ${TOPICS_MAX} topics`);
}

/** The leader is the first bootstrap server, so it may be the only broker that a client is connected to. */
async function probesOf(
  { bootstrapServers, kafkaBootstrapServers }: Brokers,
  leader: number,
): Promise<Probe[]> {
  const listOf = (all: readonly string[]): string =>
    [...all.slice(leader - 1), ...all.slice(0, leader - 1)].join();
  const node = [process.execPath, fileURLToPath(new URL("probes/probe.js", import.meta.url))];
  const programs = {
    librdkafka: [await installPipPython(CACHE_DIRECTORY), `${PROBES}/probe.py`],
    Java: [launcherOf("kafka"), "tool", `${PROBES}/Probe.java`],
    kafkajs: [...node, "kafkajs"],
  };
  const probes = Object.entries(programs).flatMap(([name, program]): Probe[] => {
    const command = [...program, listOf(kafkaBootstrapServers)];
    return [
      { name: `${name} by default`, command, settings: [] },
      {
        name: `${name} with settings`,
        command,
        settings: RECOMMENDED[name as keyof typeof programs],
      },
    ];
  });
  probes.push({
    name: "kafkajs with settings and closed sockets",
    command: [...node, "kafkajs-closing", listOf(kafkaBootstrapServers)],
    settings: RECOMMENDED.kafkajs,
  });
  if (bootstrapServers === undefined) return probes;
  return [
    ...probes,
    { name: "SDK", command: [...node, "sdk", listOf(bootstrapServers)], settings: [] },
  ];
}

/** So that one consumer of each client loses its coordinator together with its leader. */
async function groupOnEachBroker(addresses: readonly string[], prefix: string): Promise<string[]> {
  const groups = new Map<number, string>();
  let count = 0;
  const isComplete = async (): Promise<boolean> => {
    const group = `${prefix}-${count++}`;
    groups.set(await coordinatorOf(addresses, "group", group), group);
    return groups.size === addresses.length;
  };
  if (await until(isComplete, { timeoutMs: START_MS, periodMs: 20 })) return [...groups.values()];
  throw new Error(`only ${groups.size} brokers coordinate groups`);
}

/** Resolves once all producers and consumers work. */
async function start(
  { name, command, settings }: Probe,
  topic: string,
  groups: readonly string[],
): Promise<Row[]> {
  const pauses = new Map<string, Pause>();
  const program = new LongRun([...command, topic, groups.join(), ...settings], (line) => {
    if (!pauses.has(line)) pauses.set(line, new Pause());
    pauses.get(line)?.event();
  });
  const isReady = (): boolean =>
    ROLES.every((role) => groups.every((group) => pauses.has(`${role} ${group}`)));
  if (!(await until(isReady, { timeoutMs: START_MS }))) {
    throw new Error(`${name} did not start: ${program.stderr}`);
  }
  return ROLES.map((role) => [
    `${name}, ${role}`,
    groups.map((group) => pauses.get(`${role} ${group}`) as Pause),
  ]);
}
