import { once } from "node:events";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Admin } from "../../src/client/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { ottla, spawnCommand } from "../support/cli.ts";
import { metadataApplied } from "../support/metadata-applied.ts";
import { WatchedProcess } from "../support/watched-process.ts";

let cluster: Cluster;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 4 });
});
afterAll(() => cluster.stop());

const words = (...rest: string[]) => ["monitor", "-b", cluster.bootstrapServers.join(), ...rest];

it("follows a broker that is killed, removed and added, beside other monitors", async () => {
  await using admin = new Admin({ bootstrapServers: cluster.bootstrapServers });
  const child = spawnCommand(words("--metrics-port", "0"));
  const exited = once(child, "exit");
  const monitor = new WatchedProcess(child);
  const metrics = async () =>
    await (await fetch(/http:\S+/.exec(monitor.stderr)?.[0] as string)).text();
  const available = (value: number) => async () =>
    (await metrics()).includes(`ottla_monitor_broker_available{broker="4"} ${value}`);
  try {
    await metadataApplied(cluster);
    const healthy = await ottla(words("--once", "--json"));
    expect(healthy.code, healthy.stderr).toBe(0);
    expect(JSON.parse(healthy.stdout)).toMatchObject({
      ok: true,
      brokers: [1, 2, 3, 4].map((id) => ({ id, status: "ok", latencyMs: expect.any(Number) })),
    });
    await monitor.until("the monitor listens", () => monitor.stderr.includes("http://127.0.0.1:"));
    await eventually("broker 4 is available", available(1));

    await cluster.killBroker(4);
    await eventually("broker 4 is unavailable", available(0));
    // Until it is fenced, a monitor credits broker 4 with the probes that its successor serves.
    await expect
      .poll(async () => (await admin.describeCluster()).brokers)
      .toContainEqual(expect.objectContaining({ id: 4, fenced: true }));
    await metadataApplied(cluster);
    const broken = await ottla(words("--once"));
    expect(broken.stdout).toMatch(/^4 +down/m);
    expect(broken.code).toBe(5);

    await admin.unregisterBroker(4);
    await eventually("no replica is on broker 4", async () => {
      const [topic] = await admin.describeTopics(["ottla-monitor"]);
      return topic?.partitions.every(({ replicas }) => !replicas.includes(4)) === true;
    });
    await cluster.startBroker(4);
    await eventually("broker 4 is available again", available(1));
    const leaders = async () => {
      const [topic] = await admin.describeTopics(["ottla-monitor"]);
      return topic?.partitions.map(({ leader }) => leader).sort();
    };
    await expect.poll(leaders).toEqual([1, 2, 3, 4]);
    const text = await metrics();
    expect(text).toContain("ottla_monitor_records_lost_total 0");
    expect(text).toContain("ottla_monitor_records_duplicated_total 0");
    expect(text).toMatch(/end_to_end_latency_seconds_count\{broker="4"\} [1-9]/);
  } finally {
    child.kill("SIGTERM");
  }
  expect(await exited, monitor.stderr).toEqual([0, null]);
});
