/** What the answer to a change of settings says beyond the controller's reply. */

import type { ConfigScope } from "../../../core/config/definitions.ts";
import { unitProblem } from "../../../core/config/units.ts";
import { changeWarnings } from "../../../core/config/warnings.ts";
import type { ItemError } from "../../../core/metadata/item-error.ts";
import {
  isMirror,
  isRetentionKey,
  mirrorOf,
  otherLimitWarnings,
} from "../../../core/metadata/mirrors.ts";
import type { CallerApi } from "../../../server/access/caller-api.ts";
import { errorMessage } from "../calls/status.ts";

/** The values as the caller wrote them. Null restores a default. */
export type Given = ReadonlyMap<string, string | null>;

/** The controller also serves Kafka's requests, so its refusal of a value does not mention units. */
export function settingsAnswer(scope: ConfigScope, given: Given, error: ItemError | null) {
  if (error === null) return { error: null, warnings: changeWarnings(scope, given) };
  const { code, field = "" } = error;
  const value = code === "INVALID_CONFIG" ? given.get(field) : undefined;
  const problem = typeof value === "string" ? unitProblem(scope, field, value) : undefined;
  return { error: errorMessage({ ...error, message: problem ?? error.message }), warnings: [] };
}

/** This broker's metadata may or may not have the change yet. */
export function mirrorWarnings(broker: CallerApi, name: string, given: Given): string[] {
  const keys = [...given].flatMap(([key, value]) => (value === null ? [] : key));
  if (!keys.some(isRetentionKey)) return [];
  const image = broker.image();
  if (!isMirror(mirrorOf(image, image.topicIds.get(name) ?? ""))) return [];
  const entries = broker.describeConfigs([{ resource: "topic", name }])[0]?.entries ?? [];
  const settings = entries.map(({ fallbacks, key, value }) => {
    const inherited = fallbacks.find(({ source }) => source !== "DYNAMIC_TOPIC_CONFIG");
    return [key, given.has(key) ? (given.get(key) ?? inherited?.value ?? null) : value] as const;
  });
  return otherLimitWarnings(keys, Object.fromEntries(settings));
}
