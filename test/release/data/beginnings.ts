/** Format 14: when partitions and groups began, and a queue's default dead-letter topic. */
import type { Admin } from "../../../src/client/index.ts";
import { eventually } from "../../../tools/support/eventually.ts";
import type { Build } from "../builds.ts";

export const GROWN_TOPIC = "grown";
/** One began before the topic's second partition was added, and one after. */
export const [OLDER_GROUP, NEWER_GROUP] = ["older", "newer"];
/** Names a topic and its share group. */
export const PARCELS = "parcels";

export async function writeBeginnings(admin: Admin): Promise<void> {
  const first = [{ topic: GROWN_TOPIC, partition: 0, offset: 0 }];
  await admin.createTopics([{ name: GROWN_TOPIC, partitions: 1 }]);
  await admin.alterGroupOffsets(OLDER_GROUP, first);
  await admin.createPartitions({ topic: GROWN_TOPIC, partitions: 2 });
  await admin.alterGroupOffsets(NEWER_GROUP, first);
}

export async function writeDefaultLetter(
  { sdk }: Build,
  bootstrapServers: readonly string[],
  admin: Admin,
): Promise<void> {
  await admin.createTopics([{ name: PARCELS, partitions: 1 }]);
  await using producer = new sdk.Producer({ bootstrapServers });
  await producer.send({ topic: PARCELS, value: "torn" });
  await using queue = new sdk.QueueConsumer({
    bootstrapServers,
    groupId: PARCELS,
    topics: [PARCELS],
  });
  void queue.run({ eachMessage: ({ reject }) => reject("no address") });
  await eventually("the letter is written", async () => {
    const starts = await admin.listShareGroupOffsets(PARCELS).catch(() => []);
    return starts[0]?.startOffset === 1;
  });
}
