/** Creates a mirror in each state, by the requests that a copier would send. There is no source. */
import { grpcMirrorTarget } from "../../src/cli/mirror/grpc-target.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import type { ClientOptions } from "../../src/client/options.ts";
import { uuidFrom } from "../../src/core/model/ids.ts";

const SOURCE_ID = uuidFrom(new Uint8Array(16).fill(7));

export async function createSampleMirrors(options: ClientOptions): Promise<void> {
  const cluster = new ClusterClient(options);
  try {
    const target = grpcMirrorTarget(cluster, 60_000);
    const topics = ["current", "copying", "behind", "halted", "moved"].map((name) => ({
      name,
      topicId: null,
      state: null,
      source: { clusterId: SOURCE_ID, topicId: SOURCE_ID },
      partitionsCount: 1,
      sourceEpoch: 0,
      settings: {},
      replicationFactor: -1,
      overrides: {},
    }));
    const { errors } = await target.ask("follow-topics", { topics, validateOnly: false });
    if (errors.some(Boolean)) throw new Error(JSON.stringify(errors));
    const { mirrors, nowMs } = await target.ask("describe-mirrors", {});
    const idOf = (topic: string): string =>
      mirrors.find(({ name }) => name === topic)?.topicId ?? "";
    const problem = "cannot connect to the source at kafka-1:9092";
    const reason = "the source's topic was deleted";
    await target.ask("report-mirrors", {
      uncopied: {
        cleared: [],
        entries: [
          {
            kind: "topic",
            name: "refused",
            sourceClusterId: SOURCE_ID,
            reason: "it exists already",
            sinceMs: nowMs - 3_600_000,
            reportedMs: 0,
            copierTopic: "behind",
          },
        ],
      },
      reports: [
        { topicId: idOf("current"), progress: { caughtUpMs: nowMs, lag: 0, problem: null } },
        { topicId: idOf("copying"), progress: { caughtUpMs: null, lag: 5e9, problem: null } },
        {
          topicId: idOf("behind"),
          progress: { caughtUpMs: nowMs - 7_200_000, lag: 1_200, problem },
        },
        { topicId: idOf("halted"), stop: { cause: "topic-deleted", reason } },
      ],
    });
    const topicId = idOf("current");
    const cuts = [{ topicId, endOffsets: [0], stableOffsets: [0], positions: "" }];
    await target.ask("change-cuts", { action: "begin", topicIds: [topicId] });
    await target.ask("change-cuts", { action: "store", atMs: nowMs, cuts });
    await target.ask("switch-mirrors", { action: "failover", topicIds: [idOf("moved")] });
  } finally {
    cluster.close();
  }
}
