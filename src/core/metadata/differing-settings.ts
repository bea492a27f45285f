/** Finds the settings for logins and rights on which the running brokers disagree. */
import { compareText } from "../base/text.ts";
import type { BrokerId } from "../model/ids.ts";
import type { MetadataImage } from "./image.ts";
import { partitionHosts } from "./node-roles.ts";

export interface DifferingSetting {
  readonly name: string;
  /** The brokers with each value. The largest group comes first. */
  readonly groups: readonly (readonly BrokerId[])[];
}

/** A setting is compared among the brokers on which it has an effect. */
export function differingSettings(image: MetadataImage): readonly DifferingSetting[] {
  const byName = new Map<string, Map<number, BrokerId[]>>();
  const running = partitionHosts(image).filter(({ fenced }) => !fenced);
  for (const { id, profile } of running.sort((left, right) => left.id - right.id)) {
    for (const [name, digest] of Object.entries(profile?.digests ?? {})) {
      const groups = byName.get(name) ?? new Map<number, BrokerId[]>();
      byName.set(name, groups.set(digest, [...(groups.get(digest) ?? []), id]));
    }
  }
  return [...byName]
    .filter(([, groups]) => groups.size > 1)
    .sort(([left], [right]) => compareText(left, right))
    .map(([name, groups]) => ({
      name,
      groups: [...groups.values()].sort((left, right) => right.length - left.length),
    }));
}
