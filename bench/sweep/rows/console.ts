/** The broker's CPU for a scrape and for the console's requests, with ten times the topics and groups. */
import { Admin, Producer } from "../../../src/client/index.ts";
import { compareText } from "../../../src/core/base/text.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { type Build, startBuild, THIS_BUILD } from "../../peers/clusters.ts";
import type { Figure } from "../../report.ts";
import { compare } from "../compare.ts";
import { clusterSeconds, microsPerUnit } from "../costs.ts";
import type { Rows, Sweep } from "../sweep.ts";

const PAGE_COUNT = 50;
const AT_ONCE_COUNT = 250;
/** The kernel counts processor time in ticks of 10 ms. */
const SAMPLE_SECONDS = 0.25;

/** Each request, and a text that its answer must have. */
const REQUESTS = {
  "/cluster": '"problems":[]',
  "/cluster/disks": '"usableBytes"',
  "/brokers/1/log-dirs": '"sizeBytes"',
  [`/topics?limit=${PAGE_COUNT}`]: '"records":2',
  "/topics/topic-0": '"records":2',
  "/topics/topic-0/partitions": '"highWatermark":2',
  [`/groups?limit=${PAGE_COUNT}`]: '"lag":1',
  "/groups?topic=topic-0": '"total":1',
  "/groups/group-0": '"lag":1',
  "/queues": '"lag":2',
  "/streams": '"total":1',
  "/streams/app": '"lag":1',
  "/topics/topic-0/losses?of=topic": "group-0",
};

export const ROWS: Rows = { "console-requests": consoleRequests, scrape };

async function consoleRequests({ runs, scale }: Sweep): Promise<Figure[]> {
  const smallCount = Math.max(2 * PAGE_COUNT, Math.round(500 * scale));
  const largeCount = 10 * smallCount;
  await using small = await clusterOf(smallCount);
  await using large = await clusterOf(largeCount);
  const figures: Figure[] = [];
  for (const [path, expected] of Object.entries(REQUESTS)) {
    const cost = (cluster: Cluster) => () => millisOf(cluster, `/api/v1${path}`, expected);
    const compared = await compare({
      title: `broker CPU for ${path}`,
      unit: "ms",
      target: "about 1x",
      runs,
      ours: [`${largeCount} topics`, cost(large)],
      theirs: [`${smallCount} topics`, cost(small)],
    });
    figures.push(...compared);
  }
  return figures;
}

async function scrape({ baseline = THIS_BUILD.directory, runs, scale }: Sweep): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const full of [500, 5_000]) {
    const count = Math.max(2 * PAGE_COUNT, Math.round(full * scale));
    await using ours = await clusterOf(count);
    await using theirs = await clusterOf(count, { directory: baseline });
    const cost = (cluster: Cluster) => () =>
      millisOf(cluster, "/metrics", `{topic="topic-${count - 1}"} 1`);
    const compared = await compare({
      title: `broker CPU for a scrape of ${count} topics`,
      unit: "ms",
      target: "at most 0.5x of release 0.6.0",
      runs,
      ours: ["this build", cost(ours)],
      theirs: ["baseline", cost(theirs)],
    });
    figures.push(...compared);
  }
  return figures;
}

/** One broker, topics of one partition, half as many groups, one queue and one streams application. */
async function clusterOf(topicsCount: number, build: Build = THIS_BUILD): Promise<Cluster> {
  const cluster = await startBuild(build, 1);
  try {
    const { bootstrapServers } = cluster;
    await using admin = new Admin({ bootstrapServers, requestTimeoutMs: 120_000 });
    const names = Array.from({ length: topicsCount }, (_, at) => `topic-${at}`);
    for (let at = 0; at < topicsCount; at += AT_ONCE_COUNT) {
      const some = names.slice(at, at + AT_ONCE_COUNT);
      await admin.createTopics(some.map((name) => ({ name, partitions: 1 })));
    }
    await using producer = new Producer({ bootstrapServers });
    // The first page of each list then shows the same work in both clusters.
    const read = names.slice(0, topicsCount / 2);
    const firstPage = read.toSorted(compareText).slice(0, PAGE_COUNT);
    const filled = new Set([...firstPage, "topic-1", "topic-2"]);
    await Promise.all(
      [...filled].map((topic) => producer.sendBatch(topic, [{ value: "a" }, { value: "b" }])),
    );
    const commit = (topic: string, groupId: string, metadata = "") =>
      admin.alterGroupOffsets(groupId, [
        { topic, partition: 0, offset: filled.has(topic) ? 1 : 0, metadata },
      ]);
    for (let at = 0; at < read.length; at += PAGE_COUNT) {
      const some = read.slice(at, at + PAGE_COUNT);
      await Promise.all(some.map((topic) => commit(topic, topic.replace("topic", "group"))));
    }
    await commit("topic-1", "app", "streams/1");
    await admin.alterShareGroupOffsets("queue", [
      { topic: "topic-2", partition: 0, startOffset: 0 },
    ]);
    return cluster;
  } catch (thrown) {
    await cluster.stop();
    throw thrown;
  }
}

async function millisOf(cluster: Cluster, path: string, expected: string): Promise<number> {
  const seconds = (): number => clusterSeconds(cluster);
  const micros = await microsPerUnit(seconds, async () => {
    const until = seconds() + SAMPLE_SECONDS;
    let count = 0;
    do {
      const text = await (await fetch(cluster.httpUrlOf(1) + path)).text();
      if (!text.includes(expected))
        throw new Error(`${path} lacks ${expected}: ${text.slice(0, 500)}`);
      count++;
    } while (seconds() < until);
    return count;
  });
  return micros / 1_000;
}
