/** The features that a cluster run may have. The generator, `--with`, the help and the summary read this table. */
import { Prng } from "../../../src/core/base/prng.ts";

interface FeatureEntry<Name> {
  /** The share of seeds that have it, among those that have the feature that it needs. */
  readonly percent: number;
  readonly needs?: Name;
  readonly description: string;
}

const TABLE = {
  groups: { percent: 55, description: "consumer groups" },
  "new-groups": { percent: 55, needs: "groups", description: "members that use KIP-848" },
  compaction: { percent: 35, description: "a compacted topic" },
  kafka: { percent: 50, description: "clients of Kafka's protocol" },
  admin: { percent: 50, description: "changes of topics and settings, deletion of records" },
  reassignments: { percent: 40, description: "moves of single partitions" },
  transactions: { percent: 45, description: "transactional producers" },
  transforms: { percent: 60, needs: "transactions", description: "consume-transform-produce" },
  queues: { percent: 35, description: "a share group with dead letters" },
  schedules: { percent: 35, description: "scheduled, cancelled and deduplicated records" },
  jobs: { percent: 30, description: "rebalances and decommissions of brokers" },
  tiered: { percent: 40, description: "tiered topics, and faults of the object store" },
  backups: { percent: 30, description: "restore points, restored and compared at the end" },
  acls: { percent: 25, description: "an authorizer, and changes of ACLs" },
  limits: { percent: 25, description: "concurrent topic changes under a limit, at the end" },
  voters: { percent: 30, description: "five brokers, whose voters and their listed voters change" },
  light: { percent: 40, description: "fewer records, with as many faults" },
} as const;

export type Feature = keyof typeof TABLE;
export type Features = ReadonlySet<Feature>;

export const FEATURES: Readonly<Record<Feature, FeatureEntry<Feature>>> = TABLE;
export const FEATURE_NAMES = Object.keys(TABLE) as readonly Feature[];

/** Each feature has its own generator, so a new entry does not change which seeds have the others. */
function hasFeature(seed: number, feature: Feature): boolean {
  const { needs, percent } = FEATURES[feature];
  if (needs !== undefined && !hasFeature(seed, needs)) return false;
  return new Prng(seed).fork(`feature ${feature}`).chance(percent, 100);
}

export function featuresOf(seed: number): Features {
  return new Set(FEATURE_NAMES.filter((feature) => hasFeature(seed, feature)));
}

/**
 * Returns a function that gives the next seed with all of `wanted` and none of `unwanted`. Seed 0
 * follows the largest seed. No feature is forced on a seed, so the seed alone replays a run.
 * Throws a `RangeError` if no seed can match.
 */
export function seedsWith(
  from: number,
  wanted: readonly Feature[],
  unwanted: readonly Feature[] = [],
): () => number {
  for (const feature of wanted) {
    if (unwanted.includes(feature)) throw new RangeError(`no seed is with and without ${feature}`);
    const { needs } = FEATURES[feature];
    if (needs !== undefined && unwanted.includes(needs)) {
      throw new RangeError(`no seed has ${feature} without ${needs}`);
    }
  }
  let seed = from - 1;
  const has = (feature: Feature): boolean => hasFeature(seed, feature);
  return () => {
    do seed = (seed + 1) >>> 0;
    while (!wanted.every(has) || unwanted.some(has));
    return seed;
  };
}

/** Each pair as `first+second`, in the order of the table. */
export function pairsOf(features: readonly Feature[]): string[] {
  const sorted = FEATURE_NAMES.filter((feature) => features.includes(feature));
  return sorted.flatMap((first, at) => sorted.slice(at + 1).map((second) => `${first}+${second}`));
}
