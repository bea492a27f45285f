/** Says where an option of `ottla mirror run` has no effect, or takes the effect of another. */

import {
  type DescribedMirror,
  isRetentionKey,
  otherLimitWarnings,
} from "../../core/metadata/mirrors.ts";
import { REPARTITION_TOPICS } from "../../core/model/internal-topics.ts";
import { type CopyOptions, SHARED_TOPICS } from "./options.ts";

/** `mirror` is undefined for a topic that the copier has yet to create. */
export function ignoredOptions(
  name: string,
  mirror: DescribedMirror | undefined,
  { overrides, replicationFactor }: CopyOptions,
): string[] {
  const notes: string[] = [];
  const keys = Object.keys(overrides);
  const replicasCount = mirror?.replicationFactor ?? replicationFactor;
  if (replicationFactor > 0 && replicasCount !== replicationFactor)
    notes.push(
      `--replication-factor ${replicationFactor} applies only to new mirrors, so the factor stays ${replicasCount}; change it with \`ottla partition reassign execute\``,
    );
  if (SHARED_TOPICS.has(name))
    return keys.length === 0
      ? notes
      : [...notes, "--config does not apply to schemas and schedules"];
  for (const [key, value] of Object.entries(overrides))
    if (mirror !== undefined && !hasValue(mirror, key, value))
      notes.push(
        `--config ${key} applies only to new mirrors; change it with \`ottla topic alter TOPIC --config ${key}=${value}\``,
      );
  const retention = (mirror?.overridden ?? keys).find(isRetentionKey);
  if (retention !== undefined && REPARTITION_TOPICS.test(name))
    notes.push(
      `a repartition topic drops the records that the source deletes, despite its own ${retention}`,
    );
  if (mirror === undefined) return notes;
  const { overridden, ownSettings, settings } = mirror;
  return [...notes, ...otherLimitWarnings(overridden, { ...settings, ...ownSettings })];
}

function hasValue(
  { overridden, ownSettings, settings }: DescribedMirror,
  key: string,
  value: string,
): boolean {
  if (key in settings && !overridden.includes(key)) return settings[key] === value;
  return ownSettings?.[key] === value;
}
