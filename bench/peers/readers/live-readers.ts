/** Ten groups follow a topic while it is written. Each has one connection to every leader. */
import { endOffsetsOf, type Leader } from "../kafka-requests.ts";
import type { Transfer } from "../kload.ts";
import { KafkaLink } from "./kafka-link.ts";

const GROUPS_COUNT = 10;

/** The time runs until every group has read all that `write` has written. */
export async function followLive<Result extends Transfer>(
  topic: string,
  leaders: readonly Leader[],
  write: () => Promise<Result>,
): Promise<Result> {
  const links: KafkaLink[] = [];
  const read = { records: 0, lastMs: 0 };
  let wantedCount = Infinity;
  let failure: unknown;
  try {
    const following: Promise<unknown>[] = [];
    for (const leader of leaders) {
      const ends = await endOffsetsOf(leader, topic);
      for (let group = 0; group < GROUPS_COUNT; group++) {
        const link = await KafkaLink.open(leader.address);
        links.push(link);
        const follow = async (): Promise<void> => {
          for (const positions = new Map(ends); read.records < wantedCount && !failure;) {
            const count = await link.fetch(topic, positions);
            read.records += count;
            if (count > 0) read.lastMs = performance.now();
          }
        };
        following.push(follow().catch((thrown: unknown) => (failure ??= thrown)));
      }
    }
    const written = await write();
    const { records, seconds } = written;
    const writtenMs = performance.now();
    wantedCount = GROUPS_COUNT * records;
    await Promise.race(following);
    if (failure) throw failure;
    return { ...written, seconds: seconds + Math.max(0, read.lastMs - writtenMs) / 1e3 };
  } finally {
    for (const link of links) link.close();
  }
}
