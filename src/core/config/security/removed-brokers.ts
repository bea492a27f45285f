/** The brokers whose certificates no longer count, although they have not expired. */
import { OttlaError } from "../../model/errors.ts";
import type { BrokerId } from "../../model/ids.ts";
import { splitList } from "../definitions.ts";
import { type ConfigSources, resolveConfig } from "../values.ts";

export const REMOVED_IDS = "inter.broker.removed.ids";

export function removedIdsOf(sources: ConfigSources): ReadonlySet<BrokerId> {
  return new Set(splitList(resolveConfig("broker", REMOVED_IDS, sources).value ?? "").map(Number));
}

/** A wrong id would cut a working broker off. */
export function checkRemovedIds(value: string, isRegistered: (id: BrokerId) => boolean): void {
  const wrong = splitList(value).find((id) => !/^\d{1,10}$/.test(id) || isRegistered(Number(id)));
  if (wrong === undefined) return;
  const message = `${REMOVED_IDS} has ${JSON.stringify(wrong.slice(0, 40))}; expected ids of brokers that were decommissioned or unregistered`;
  throw new OttlaError("INVALID_CONFIG", message, { field: REMOVED_IDS });
}
