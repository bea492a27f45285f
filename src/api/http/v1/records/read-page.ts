/** Reads records for an operation of the SDK that runs in the broker, within the gateway's limits. */
import type { LetterRange, QueueClients } from "../../../../client/queue/admin/letters.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { readPage as readTopic } from "../../../services/gateway/read/read.ts";
import type { ReadStart } from "../../../services/gateway/read/read-start.ts";
import type { Call } from "../route.ts";

const PAGE = { order: "oldest", allowGaps: true, maxBytes: 512 * 1024 } as const;
const PAGE_COUNT = 2_000;

/** Returns the range's first records, or none if it has none. */
export async function readPage(
  { exchange: { caller, client, owner, signal }, gateway }: Call<never>,
  { from, partition, to, topic }: LetterRange,
  isolation: "read_committed" | "read_uncommitted",
): ReturnType<QueueClients["read"]> {
  const limit = Math.max(1, Math.min(PAGE_COUNT, to - from));
  const request = { ...PAGE, caller, owner, signal, isolation, topic, limit };
  return await gateway.memory.use(client, async (share) => {
    for (let start: ReadStart = { type: "offset", offset: from }; ;) {
      const page = await readTopic(gateway, { ...request, share, partitions: [partition], start });
      const { cursor, records, remaining } = page;
      if (records.length > 0 || (cursor.positions.get(partition) ?? 0) >= to) {
        return records.filter(({ offset }) => offset < to);
      }
      if (remaining === 0) {
        const message = `the leader of ${topic}-${partition} did not deliver the offsets below ${to}`;
        throw new OttlaError("REQUEST_TIMED_OUT", message);
      }
      start = { type: "cursor", cursor };
    }
  });
}
