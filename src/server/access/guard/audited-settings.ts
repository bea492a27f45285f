/** The values of changed settings, as the audit log may show them. */
import { configKeys } from "../../../core/config/definitions.ts";
import { hideSecret, mayHoldSecret } from "../../../core/config/secrets.ts";
import type { ConfigOperation } from "../../../core/metadata/commands.ts";
import type { ConfigResourceType } from "../../../core/metadata/records.ts";
import { type ChangedValues, shortText } from "./audit.ts";

/** A refused change is logged too, so an unknown key may be a misspelled secret. A URL can hold one. */
export function auditedSettings(
  resource: ConfigResourceType,
  operations: readonly ConfigOperation[],
): ChangedValues {
  const shown = ({ key, operation, value }: ConfigOperation): string | null => {
    if (operation === "delete" || value === null) return null;
    const type = configKeys(resource).get(key)?.type ?? "password";
    if (type === "password" || mayHoldSecret(key) || /\.url$/.test(key) || value.includes("://"))
      return "[hidden]";
    return hideSecret(shortText(operation === "set" ? value : `${operation} ${value}`));
  };
  return Object.fromEntries(operations.map((each) => [shortText(each.key), shown(each)]));
}
