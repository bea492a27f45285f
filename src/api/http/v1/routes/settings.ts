/** Settings of topics and brokers, as `/api/v1` shows them. */
import type { Admin, ConfigResource } from "../../../../client/index.ts";
import { withUnit } from "../../../../core/base/quantities.ts";
import { configKeys } from "../../../../core/config/definitions.ts";
import type { Settings } from "../topics-contract.ts";

export async function settingsOf(admin: Admin, resource: ConfigResource): Promise<Settings> {
  const [described] = await admin.describeConfigs([resource]);
  const own = resource.type === "topic" ? /^DYNAMIC_TOPIC_/ : /^(?:DYNAMIC|STATIC)_BROKER_/;
  const configs = (described?.entries ?? []).map((entry) => ({
    ...entry,
    valueWithUnit: withUnit(entry.key, entry.value),
    overridden: own.test(entry.source),
    defaultValue: configKeys(resource.type).get(entry.key)?.defaultValue ?? null,
  }));
  return { configs };
}
