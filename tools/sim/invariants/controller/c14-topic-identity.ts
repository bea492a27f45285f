/**
 * C14: the id of a deleted topic is never used again, and a reused name gets a new id.
 * C15: every partition of a topic has the requested number of distinct replicas. During a
 * reassignment this applies to the original replicas. KIP-860 lets a reassignment change the number,
 * which only scenarios do. Sources: KIP-516 (topic ids), KIP-36, KIP-455.
 *
 * P2 tracks committed records by topic id, so it checks that a new topic serves none of the old
 * one's.
 */
import type { ControllerRequests, CreateTopics } from "../../../../src/core/metadata/commands.ts";
import type { PartitionImage, TopicImage } from "../../../../src/core/metadata/image.ts";
import type { BrokerId, TopicId } from "../../../../src/core/model/ids.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

/** Those that were there before the move that is under way, if one is. */
function originals({ adding, replicas }: PartitionImage): readonly BrokerId[] {
  return replicas.filter((id) => !adding.includes(id));
}

export function topicIdentity(context: RunContext): Invariant {
  const deleted = new Set<TopicId>();
  let created: { readonly topicId: TopicId; readonly factor: number; readonly asked: number }[] =
    [];

  const fail = (statement: string, index: number, detail: string): void =>
    context.fail(statement, `at ${index} ${detail}`);

  function checkReplicas(index: number, { name, partitions }: TopicImage): void {
    const factor = partitions[0] === undefined ? 0 : originals(partitions[0]).length;
    for (const [partition, state] of partitions.entries()) {
      const { directories, replicas } = state;
      if (new Set(replicas).size !== replicas.length || replicas.length === 0) {
        fail("C15 replicas are distinct", index, `${name}-${partition} has ${replicas.join(",")}`);
      }
      const areAsMany = originals(state).length === factor;
      if (!areAsMany || directories.length !== replicas.length) {
        fail("C15 replicas are as many", index, `${name}-${partition} has ${replicas.join(",")}`);
      }
    }
  }

  return {
    onMetadata({ index, records, after }) {
      const touched = new Set<TopicId>();
      for (const record of records) {
        if (record.type === "remove-topic") deleted.add(record.topicId);
        if (
          record.type !== "topic" &&
          record.type !== "partition" &&
          record.type !== "partition-change"
        ) {
          continue;
        }
        touched.add(record.topicId);
        if (!deleted.has(record.topicId)) continue;
        fail("C14 a deleted topic id is gone", index, `${record.type} of ${record.topicId}`);
      }
      for (const id of touched) {
        const topic = after.topics.get(id);
        if (topic === undefined) continue;
        if (after.topicIds.get(topic.name) !== id) {
          fail("C14 a name stands for one id", index, `${topic.name} is ${id} and another`);
        }
        checkReplicas(index, topic);
      }
      for (const id of deleted) {
        if (after.topics.has(id)) fail("C14 a deleted topic id is gone", index, id);
      }
    },
    onControllerReply({ request, body, error }) {
      if (request.name !== "create-topics" || error !== null) return;
      const { topics: asked, validateOnly } = request.body as CreateTopics;
      if (validateOnly) return;
      const { topics } = body as ControllerRequests["create-topics"]["reply"];
      for (const [at, { topicId, replicationFactor, error: refused }] of topics.entries()) {
        if (refused !== null) continue;
        created.push({
          topicId,
          factor: replicationFactor,
          asked: asked[at]?.replicationFactor ?? -1,
        });
      }
    },
    afterEvent() {
      if (created.length === 0) return;
      for (const { topicId, factor, asked } of created) {
        const topic = context.newestImage().topics.get(topicId);
        if (topic === undefined) continue;
        const [first] = topic.partitions;
        const found = first && originals(first).length;
        if (found === factor && (asked === -1 || found === asked)) continue;
        context.fail(
          "C15 replicas are as many",
          `${topic.name} has ${found} replicas, answered were ${factor}, asked for ${asked}`,
        );
      }
      created = [];
    },
  };
}
