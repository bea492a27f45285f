/** DeleteRecords: raises the log start offset of partitions. */
import type { Requests, ResponseInputs } from "../../../../core/kafka-wire/messages.ts";
import { NONE } from "../../../../core/model/ids.ts";
import { inTurns } from "../../../../server/concurrency/in-turns.ts";
import type { RequestContext } from "../../handler.ts";
import { errorNumber } from "../../wire-errors.ts";
import { waitTogether } from "../common/admin-requests.ts";

/** As in Kafka, the last offset counts for a partition that is named twice. */
export async function deleteRecords(
  { topics, timeoutMs }: Requests["DeleteRecords"],
  { broker, ports }: RequestContext,
): Promise<ResponseInputs["DeleteRecords"]> {
  const byTopic = new Map<string, Map<number, number>>();
  for (const { name, partitions } of topics) {
    for (const { partitionIndex, offset } of partitions) {
      byTopic.set(name, (byTopic.get(name) ?? new Map()).set(partitionIndex, offset));
    }
  }
  const items = [...byTopic].flatMap(([topic, offsets]) =>
    [...offsets].map(([partition, beforeOffset]) => ({ topic, partition, beforeOffset })),
  );
  const leftMs = waitTogether(ports.clock, timeoutMs);
  const deleted = await inTurns(ports, items, (piece) => broker.deleteRecords(piece, leftMs()));
  let next = 0;
  return {
    topics: [...byTopic].map(([name, offsets]) => ({
      name,
      partitions: [...offsets.keys()].map((partitionIndex) => {
        const result = deleted[next++];
        return {
          partitionIndex,
          lowWatermark: result?.lowWatermark ?? NONE,
          errorCode: errorNumber(result?.error),
        };
      }),
    })),
  };
}
