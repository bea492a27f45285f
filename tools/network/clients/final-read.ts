/** Reads every topic from its beginning to its end, so that the history shows what was lost. */

import { setTimeout as sleep } from "node:timers/promises";
import { recordName } from "../../sim/clients/client-shared.ts";
import {
  type Batch,
  keyOf,
  onError,
  partitionsOf,
  type Shared,
  sdkOptions,
  TOPICS,
} from "./workload.ts";

const p = "final-reader";

export async function readFinally({ access, history, sdk }: Shared): Promise<void> {
  const consumer = new sdk.Consumer({ ...sdkOptions(access), isolationLevel: "read_committed" });
  const partitions = partitionsOf(Object.values(TOPICS));
  const keys = partitions.map(keyOf);
  const final = history.write({ p, type: "invoke", f: "final", keys });
  const listed = await consumer.endOffsets(partitions);
  const assign = history.write({ p, type: "invoke", f: "assign", keys, seek: "beginning" });
  await consumer.assign(partitions.map((each) => ({ ...each, offset: "beginning" })));
  history.write({ p, type: "ok", f: "assign", of: assign });
  const eachBatch = (batch: Batch): void => {
    const of = history.write({ p, type: "invoke", f: "poll", ahead: true });
    const records = batch.messages.map((each) => [each.offset, recordName(each)] as const);
    history.write({ p, type: "ok", f: "poll", of, recs: { [keyOf(batch)]: records } });
  };
  const closeAtEnd = async (): Promise<void> => {
    while (listed.some((end) => (consumer.position(end) ?? 0) < end.offset)) await sleep(50);
    await consumer.close();
  };
  await Promise.all([consumer.run({ eachBatch, onError }), closeAtEnd()]);
  const ends = Object.fromEntries(listed.map((end) => [keyOf(end), end.offset]));
  history.write({ p, type: "ok", f: "final", of: final, ends });
}
