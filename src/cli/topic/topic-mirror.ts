/** What the commands for topics say about a mirrored topic. */

import type { Admin, MirrorDescription } from "../../client/index.ts";
import { formatDuration } from "../../core/base/quantities.ts";
import { printable } from "../output.ts";
import { ownRights } from "./topic-losses.ts";

/** Operators describe topics during an outage, so a missing controller may cost only this long. */
const PATIENCE_MS = 1_500;

/** Never rejects: a topic is worth showing without a controller, or the right to describe the cluster. */
export async function fetchMirrors(admin: Admin): Promise<ReadonlyMap<string, MirrorDescription>> {
  const call = { timeoutMs: PATIENCE_MS };
  const mayAsk = ownRights(admin, call).then((may) => may("describe", "cluster"));
  if (!(await mayAsk.catch(() => true))) return new Map();
  const mirrors = await admin.describeMirrors(call).catch(() => []);
  return new Map(mirrors.map((mirror) => [mirror.topic, mirror]));
}

export function formatMirror(mirror: MirrorDescription): string {
  const { caughtUpAgeMs, lag, problem, sourceClusterId, stale, state, stopReason } = mirror;
  const access = state === "promoted" ? "writable" : "read-only";
  const parts = [`Mirror: ${stale ? "stale" : state} (${access})`];
  if (sourceClusterId !== null) parts.push(`SourceCluster: ${sourceClusterId}`);
  if (state === "mirroring" || state === "stopped") {
    const caughtUp = caughtUpAgeMs === null ? "not yet" : `${formatDuration(caughtUpAgeMs)} ago`;
    parts.push(`Lag: ${lag}`, `CaughtUp: ${caughtUp}`);
    if (mirror.cutAgeMs !== undefined) parts.push(`Cut: ${formatDuration(mirror.cutAgeMs)} ago`);
    const reason = stopReason ?? problem;
    if (reason !== null) parts.push(`Problem: ${reason}`);
  }
  return printable(parts.join("  "));
}
