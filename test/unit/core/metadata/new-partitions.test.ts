import { describe, expect, test } from "vitest";
import { decideFenceBrokers } from "../../../../src/core/metadata/decide/brokers/fence-brokers.ts";
import { decideCreatePartitions } from "../../../../src/core/metadata/decide/topics/create-partitions.ts";
import { decideCreateTopics } from "../../../../src/core/metadata/decide/topics/create-topics.ts";
import { MetadataCluster } from "../../../support/metadata-cluster.ts";

/** Topic `t` on brokers 1, 2 and 3, made while some are away: partition 0 with it, partition 1 added. */
function madeWithout(away: readonly number[], configs: Record<string, string>): MetadataCluster {
  const cluster = new MetadataCluster();
  cluster.start(1, 2, 3);
  cluster.apply(decideFenceBrokers(cluster.image, away, cluster.properties));
  const assignment = [[1, 2, 3]];
  const topics = [{ name: "t", partitionsCount: -1, replicationFactor: -1, assignment, configs }];
  const more = { topic: "t", partitionsCount: 2, assignment, validateOnly: false };
  cluster.run((image, context) =>
    decideCreateTopics(image, { topics, validateOnly: false }, context),
  );
  cluster.run((image, context) => decideCreatePartitions(image, more, context));
  return cluster;
}

describe.each([
  ["of a new topic", 0],
  ["that is added", 1],
])("a partition %s", (_, partition) => {
  test("outlives the disk of the only broker that was there when it was made", () => {
    const cluster = madeWithout([2, 3], {});
    cluster.apply(decideFenceBrokers(cluster.image, [1], cluster.properties));
    cluster.register(1, { directories: ["new-directory"] });
    cluster.unfence(2);
    expect(cluster.partition("t", partition)).toMatchObject({ leader: 2, isr: [2], elr: [3] });
  });

  test.each([
    { minIsr: "1", away: [2, 3], elr: [] },
    { minIsr: "2", away: [3], elr: [] },
    { minIsr: "3", away: [3], elr: [3] },
  ])("without $away at min.insync.replicas $minIsr has the ELR $elr", ({ minIsr, away, elr }) => {
    const cluster = madeWithout(away, { "min.insync.replicas": minIsr });
    expect(cluster.partition("t", partition).elr).toEqual(elr);
  });
});
