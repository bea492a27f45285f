/** How long clients wait after `kill -9` of a broker. */
import type { Readings } from "./comparison.ts";
import { coordinatorOf, leaderOf } from "./kafka-requests.ts";
import { numberOf } from "./kload.ts";
import { settle, wait } from "./programs.ts";
import type { Subject } from "./subject.ts";

const KILL_AFTER_MS = 2_000;
/** Long enough for a failover. Kafka first waits for the broker's session to expire. */
const GAP_SECONDS = { ottla: 8, kafka: 22 } as const;
/** The generator goes on until a commit has succeeded after this time. */
const COMMIT_SECONDS = 4;

/** Leaves the broker down. */
export async function killLeader(subject: Subject): Promise<Readings> {
  const topic = await subject.topic("gap", {});
  await settle();
  const load = subject.kload.gap(topic, GAP_SECONDS[subject.side === "kafka" ? "kafka" : "ottla"]);
  const [gap] = await Promise.all([load, killSoon(subject, (all) => leaderOf(all, topic))]);
  return { gap };
}

/** Restarts the broker afterwards. */
export async function killCoordinator(subject: Subject, round: number): Promise<Readings> {
  const topic = await subject.topic(`coordinator-${round}`, { partitions: 3 });
  // The first transaction creates the internal topic and registers the id.
  await subject.java("gap", topic, 0);
  await settle();
  const [output, id] = await Promise.all([
    subject.java("gap", topic, COMMIT_SECONDS),
    killSoon(subject, (all) => coordinatorOf(all, "transaction", topic)),
  ]);
  await subject.cluster.restart?.(id);
  return { coordinatorGap: numberOf(output, "longestGapSeconds") };
}

async function killSoon(
  { cluster }: Subject,
  choose: (addresses: readonly string[]) => Promise<number>,
): Promise<number> {
  await wait(KILL_AFTER_MS);
  const id = await choose(cluster.addresses);
  process.kill(cluster.pids.get(id) as number, "SIGKILL");
  return id;
}
