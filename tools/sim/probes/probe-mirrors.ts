/** The rare paths of a cluster that holds mirrors. */
import { RETIRED_PRODUCER_IDS } from "../../../src/core/model/ids.ts";
import { isCompacted, readBatchHeader } from "../../../src/core/record/batch.ts";
import { PositionMap } from "../observers/position-map.ts";
import { type Invariant, isMirrored, type RunContext } from "../observers/run-context.ts";
import type { Hit } from "./probe-hit.ts";

export function mirrorProbes(context: RunContext, hit: Hit): Invariant {
  const crcs = new PositionMap<number>();
  return {
    onWritten({ key }, batch) {
      const { baseOffset, bytes, crc, leaderEpoch, producerId } = batch;
      if (!isMirrored(context, key, batch)) {
        if (producerId >= RETIRED_PRODUCER_IDS) hit("copied-transaction-aborted");
        return;
      }
      if (isCompacted(readBatchHeader(bytes))) hit("compacted-batch-copied");
      if ((crcs.get(key, leaderEpoch, baseOffset) ?? crc) !== crc)
        hit("offset-copied-in-two-versions");
      crcs.set(key, leaderEpoch, baseOffset, crc);
    },
    onMetadata({ after, before }) {
      for (const { id, mirror, partitions, rewind } of before.topics.values()) {
        if (mirror === undefined) continue;
        const now = after.topics.get(id);
        if ((now?.rewind?.epoch ?? 0) > (rewind?.epoch ?? 0))
          hit(mirror.state === "demoted" ? "primary-rewound" : "failover-to-cut");
        if (now === undefined) hit("mirror-deleted-for-new-copy");
        else if (mirror.state !== "mirroring") continue;
        else if (now.mirror?.state === "stopped") hit("mirror-stopped");
        else if (now.partitions.length > partitions.length) hit("mirror-got-partition");
      }
    },
  };
}
