import type { ConsumerOptions, Message, TopicPartition } from "../../src/client/index.ts";
import type { Build } from "./builds.ts";

export type StoredMessage = Message<Buffer | null, Buffer | null>;

const POSITION_CHECK_MS = 10;

/** Every record from the log start to the end offset, read with the SDK of `build`. */
export async function readPartition(
  build: Build,
  bootstrapServers: readonly string[],
  { topic, partition }: TopicPartition,
  options: Pick<ConsumerOptions, "isolationLevel"> = {},
): Promise<readonly StoredMessage[]> {
  await using consumer = new build.sdk.Consumer({ bootstrapServers, checkCrcs: true, ...options });
  const [start] = await consumer.beginningOffsets([{ topic, partition }]);
  const [end] = await consumer.endOffsets([{ topic, partition }]);
  const messages: StoredMessage[] = [];
  if (start!.offset === end!.offset) return messages;
  await consumer.assign([start!]);
  // A log may end with markers or aborted records, which only the position shows.
  const atEnd = new AbortController();
  const timer = setInterval(() => {
    if ((consumer.position({ topic, partition }) ?? 0) >= end!.offset) atEnd.abort();
  }, POSITION_CHECK_MS);
  try {
    for await (const message of consumer.messages({ signal: atEnd.signal })) {
      messages.push(message);
      if (message.offset + 1 >= end!.offset) break;
    }
  } catch (thrown) {
    if (!atEnd.signal.aborted) throw thrown;
  } finally {
    clearInterval(timer);
  }
  return messages;
}
