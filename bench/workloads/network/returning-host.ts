/** A broker's host is away under a steady load, and returns: how long until it is in every ISR. */
import { randomBytes } from "node:crypto";
import { Producer } from "../../../src/client/index.ts";
import { createTopic, describe } from "../../peers/kafka-requests.ts";
import { wait } from "../../peers/programs.ts";
import type { Figure } from "../../report.ts";
import { type Site, startOttla } from "./site.ts";

const TOPIC = "steady";
const ROUND_TRIP_MS = 20;
const WRITE_PERIOD_MS = 10;
const AWAY_MS = 20_000;
const LIMIT_MS = 180_000;
const POLL_MS = 100;

export async function returningHost(site: Site): Promise<Figure[]> {
  const { network, runs, scale } = site;
  const { bootstrapServers, cluster, kafkaBootstrapServers } = await startOttla(site);
  await createTopic(kafkaBootstrapServers, TOPIC);
  await network.between(network.hosts, network.hosts, { roundTripMs: ROUND_TRIP_MS });
  const producer = new Producer({ bootstrapServers });
  const record = { topic: TOPIC, value: randomBytes(1_024) };
  // A failed write is left unhandled, so it ends the workload with its stack trace.
  setInterval(() => void producer.send(record), WRITE_PERIOD_MS);
  const reboot = (newAddress: boolean) => async (id: number) => {
    await cluster.stop(id);
    await cluster.host(id).boot({ newAddress });
    cluster.launch(id);
  };
  const returns = {
    "its link returns": async () => undefined,
    "it reboots at the same address": reboot(false),
    "it reboots at a new address": reboot(true),
  };
  const figures: Figure[] = [];
  for (let run = 0; run < runs; run++) {
    for (const [at, [name, prepare]] of Object.entries(returns).entries()) {
      const id = 1 + ((run + at) % cluster.ids.length);
      const witness = cluster.endpoint(1 + (id % cluster.ids.length), "kafka");
      await network.between(cluster.host(id), network.hosts, { cut: true });
      await Promise.all([wait(AWAY_MS * scale), untilIsrs(witness, (isr) => !isr.includes(id))]);
      const beganMs = performance.now();
      await prepare(id);
      await network.between(cluster.host(id), network.hosts, { cut: false });
      await untilIsrs(witness, (isr) => isr.length === cluster.ids.length);
      const values = [(performance.now() - beganMs) / 1_000];
      figures.push({ name: `until a broker is in sync after ${name}`, unit: "s", values });
    }
  }
  return figures;
}

async function untilIsrs(
  address: string,
  holds: (isr: readonly number[]) => boolean,
): Promise<void> {
  for (
    const lateMs = performance.now() + LIMIT_MS;
    performance.now() < lateMs;
    await wait(POLL_MS)
  ) {
    const { topics } = await describe(address, TOPIC);
    const partitions = topics[0]?.partitions ?? [];
    if (partitions.length > 0 && partitions.every(({ isrNodes }) => holds(isrNodes))) return;
  }
  throw new Error(`the ISRs of ${TOPIC} did not change within ${LIMIT_MS} ms`);
}
