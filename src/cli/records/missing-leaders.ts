/** Tells the user of `ottla consume` which partitions it cannot read. The consumer retries silently. */
import { setTimeout as sleep } from "node:timers/promises";
import { keyOf } from "../../client/admin/log-offsets.ts";
import type { Admin, TopicPartition } from "../../client/index.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { NONE } from "../../core/model/ids.ts";
import { type ClusterOptions, withAdmin } from "../common.ts";
import { note } from "../output.ts";

/** A short read ends before the first check. */
const FIRST_CHECK_MS = 1_000;
const CHECK_INTERVAL_MS = 5_000;
const SHOWN_COUNT = 5;

/** Prints a line on standard error whenever the partitions without a leader change. */
export function reportMissingLeaders(
  partitions: readonly TopicPartition[],
  options: ClusterOptions,
): Disposable {
  const stop = new AbortController();
  const { signal } = stop;
  const watch = async (admin: Admin): Promise<void> => {
    for (let last: string | undefined; ;) {
      const warning = await warningOf(admin, partitions, signal).catch(failedCheck);
      if (signal.aborted) return;
      if (warning !== last) note(warning ?? "Every partition has a leader again.");
      last = warning;
      await sleep(CHECK_INTERVAL_MS, undefined, { signal });
    }
  };
  sleep(FIRST_CHECK_MS, undefined, { signal })
    .then(() => withAdmin(options, watch))
    .catch((thrown: unknown) => {
      if (!signal.aborted) note(failedCheck(thrown));
    });
  return { [Symbol.dispose]: () => stop.abort() };
}

async function warningOf(
  admin: Admin,
  wanted: readonly TopicPartition[],
  signal: AbortSignal,
): Promise<string | undefined> {
  const keys = new Set(wanted.map(keyOf));
  const topics = [...new Set(wanted.map(({ topic }) => topic))];
  const names = (await admin.describeTopics(topics, { signal })).flatMap(({ name, partitions }) =>
    partitions
      .filter(
        ({ leader, partition }) => leader === NONE && keys.has(keyOf({ topic: name, partition })),
      )
      .map(({ partition }) => `${name}-${partition}`),
  );
  if (names.length === 0) return undefined;
  const more = names.length > SHOWN_COUNT ? ` and ${names.length - SHOWN_COUNT} more` : "";
  return `warning: waiting for a leader of ${names.slice(0, SHOWN_COUNT).join(", ")}${more}; \`ottla topic describe\` shows the replicas`;
}

function failedCheck(thrown: unknown): string {
  return `warning: cannot look up the partition leaders: ${toOttlaError(thrown).message}`;
}
