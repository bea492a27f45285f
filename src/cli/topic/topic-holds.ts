/** What the commands for topics say about the retention holds of queues. */

import type { HoldUsage } from "../../api/services/inspect/topic-usage.ts";
import type { Admin, RetentionHold } from "../../client/index.ts";
import { formatDuration } from "../../core/base/quantities.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { formatTable, note, printable } from "../output.ts";

/** A broker waits up to 3 s for a coordinator. */
const PATIENCE_MS = 5_000;

/** Never rejects: a topic is worth showing without its holds. */
export async function fetchHolds(
  admin: Admin,
  names: readonly string[],
): Promise<readonly RetentionHold[]> {
  try {
    return await admin.describeRetentionHolds(names, { timeoutMs: PATIENCE_MS });
  } catch (thrown) {
    note(`warning: retention holds are not shown: ${toOttlaError(thrown).message}`);
    return [];
  }
}

export function formatHolds(topic: string, holds: readonly HoldUsage[]): string {
  const rows = holds.map(({ groupId, holdMs, isUnlimited, records }) => [
    groupId ?? "(coordinator unavailable)",
    isUnlimited ? "until finished" : formatDuration(holdMs),
    records ?? "-",
  ]);
  return [
    `Retention holds: these queues keep records beyond the retention. To end one, run: ottla topic end-hold ${printable(topic)} QUEUE`,
    formatTable(["Queue", "Hold", "Records"], rows),
  ].join("\n");
}
