import type { ConsumerOptions, Message, TopicPartition } from "../../src/client/index.ts";
import type { Build } from "./builds.ts";

export type StoredMessage = Message<Buffer | null, Buffer | null>;

const POSITION_CHECK_MS = 10;

/** Every record from the log start to the end offset, read with the SDK of `build`. */
export async function readPartition(
  build: Build,
  bootstrapServers: readonly string[],
  partition: TopicPartition,
  options: Pick<ConsumerOptions, "isolationLevel"> = {},
): Promise<readonly StoredMessage[]> {
  return (await readPartitions(build, bootstrapServers, [partition], options))[0]!;
}

export function isIn({ topic, partition }: TopicPartition): (other: TopicPartition) => boolean {
  return (other) => other.topic === topic && other.partition === partition;
}

/** The records of each partition, read by one consumer. */
export async function readPartitions(
  build: Build,
  bootstrapServers: readonly string[],
  partitions: readonly TopicPartition[],
  options: Pick<ConsumerOptions, "isolationLevel"> = {},
): Promise<readonly (readonly StoredMessage[])[]> {
  await using consumer = new build.sdk.Consumer({ bootstrapServers, checkCrcs: true, ...options });
  const starts = await consumer.beginningOffsets(partitions);
  const ends = await consumer.endOffsets(partitions);
  const messages: StoredMessage[] = [];
  await consumer.assign(starts);
  // A log may end with markers or aborted records, which only the position shows.
  const atEnd = new AbortController();
  const timer = setInterval(() => {
    const isRead = ends.every(
      ({ topic, partition, offset }) => (consumer.position({ topic, partition }) ?? 0) >= offset,
    );
    if (isRead) atEnd.abort();
  }, POSITION_CHECK_MS);
  try {
    for await (const message of consumer.messages({ signal: atEnd.signal })) messages.push(message);
  } catch (thrown) {
    if (!atEnd.signal.aborted) throw thrown;
  } finally {
    clearInterval(timer);
  }
  return partitions.map((each) => messages.filter(isIn(each)));
}
