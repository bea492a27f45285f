/** Reads records for an operation of the SDK that runs in the broker, within the gateway's limits. */
import type { LetterRange, QueueClients } from "../../../../client/queue/admin/letters.ts";
import { OttlaError } from "../../../../core/model/errors.ts";
import { BatchSource } from "../../../services/gateway/read/batch-source.ts";
import { readRanges } from "../../../services/gateway/read/ranges.ts";
import type { Call } from "../route.ts";

const PATIENCE_MS = 5_000;
const PAGE = { keep: "oldest", count: 2_000, bytes: 512 * 1024 } as const;

/** Returns the range's first records, or none if it has none. */
export async function readPage(
  { exchange: { caller, client, owner, signal }, gateway }: Call<never>,
  { from, partition, to, topic }: LetterRange,
  isolation: "read_committed" | "read_uncommitted",
): ReturnType<QueueClients["read"]> {
  const patience = { clock: gateway.ports.clock, patienceMs: PATIENCE_MS };
  const [read] = await gateway.memory.use(client, async (share) => {
    const source = new BatchSource(gateway, {
      caller,
      owner,
      share,
      signal,
      isolation,
    });
    return await gateway
      .boundedRead(() => readRanges(source, [{ topic, partition, from, to, ...PAGE }], patience))
      .finally(() => source.close());
  });
  if (read?.done === true) return read.records;
  throw new OttlaError("REQUEST_TIMED_OUT", `the leader of ${topic}-${partition} did not answer`);
}
