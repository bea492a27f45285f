import type { ErrorMessage } from "../cluster/messages.ts";
import { errorFrom } from "../errors.ts";

export function throwItem(error: ErrorMessage | null, name: string): void {
  if (error === null) return;
  throw errorFrom(error, error.message.includes(name) ? "" : `${name}: `);
}

export function throwFirst(
  items: readonly { readonly name: string; readonly error: ErrorMessage | null }[],
  ignoredCode?: string,
): void {
  for (const { error, name } of items) if (error?.code !== ignoredCode) throwItem(error, name);
}

/** Throws with the first failure's code. The message names every failed partition, grouped by reason. */
export function throwPartitions(
  results: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly error: ErrorMessage | null;
  }[],
): void {
  const failed = results.flatMap(({ error, partition, topic }) =>
    error === null ? [] : [{ error, name: `${topic}-${partition}` }],
  );
  if (results.length === 1) throwFirst(failed);
  if (failed[0] === undefined) return;
  const names = new Map<string, string[]>();
  for (const { error, name } of failed) {
    if (!names.has(error.message)) names.set(error.message, []);
    names.get(error.message)?.push(name);
  }
  const reasons = [...names].map(([reason, some]) => `${some.join(", ")}: ${reason}`);
  const message = `${reasons.join("; ")}; ${failed.length} of ${results.length} partitions failed`;
  throw errorFrom({ ...failed[0].error, message });
}
