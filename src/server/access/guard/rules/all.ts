/** One rule for every operation of the broker. An operation without a rule does not compile. */

import { BACKUP_RULES } from "./backups.ts";
import { CLUSTER_RULES } from "./cluster.ts";
import { CONSUMER_GROUP_RULES } from "./consumer-groups.ts";
import { GROUP_RULES } from "./groups.ts";
import { MIRROR_RULES } from "./mirrors.ts";
import { RECORD_RULES } from "./records.ts";
import { RESTORE_RULES } from "./restores.ts";
import type { Call, Operations, Rules } from "./rule.ts";
import { SCHEDULE_RULES } from "./schedules.ts";
import { SHARE_GROUP_RULES } from "./share-groups.ts";
import { SHARE_RECORD_RULES } from "./share-records.ts";
import { TOPIC_RULES } from "./topics.ts";
import { TRANSACTION_RULES } from "./transactions.ts";

export const RULES: Rules = {
  ...CLUSTER_RULES,
  ...BACKUP_RULES,
  ...RESTORE_RULES,
  ...MIRROR_RULES,
  ...TOPIC_RULES,
  ...RECORD_RULES,
  ...SHARE_RECORD_RULES,
  ...GROUP_RULES,
  ...CONSUMER_GROUP_RULES,
  ...SHARE_GROUP_RULES,
  ...TRANSACTION_RULES,
  ...SCHEDULE_RULES,
};

/** The methods are on the prototype, because an instance is made for every request. */
class Guarded {
  readonly call: Call;

  constructor(call: Call) {
    this.call = call;
  }
}

for (const [name, rule] of Object.entries(RULES)) {
  const apply = rule as (call: Call, ...args: unknown[]) => unknown;
  Object.defineProperty(Guarded.prototype, name, {
    value(this: Guarded, ...args: unknown[]): unknown {
      return apply(this.call, ...args);
    },
  });
}

/** The broker's operations, each behind its rule. */
export function guarded(call: Call): Operations {
  return new Guarded(call) as unknown as Operations;
}
