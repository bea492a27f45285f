/** A consumer's identity in its group. A transaction needs it to commit the group's offsets. */
export interface GroupMetadata {
  /** `groupMetadata()` always sets it. */
  readonly groupId?: string;
  /** Absent unless the member is static. */
  readonly groupInstanceId?: string;
  readonly memberId: string;
  /**
   * Increases with each rebalance that the member takes part in. With `groupProtocol` "consumer",
   * it is the member epoch.
   */
  readonly generationId: number;
}

interface ReadPartition {
  readonly topic: string;
  readonly partition: number;
  readonly deliveredTopicId: string;
}

/** The ids by `topic/partition`. They keep a transaction's offsets from a later topic of that name. */
const TOPIC_IDS = new WeakMap<object, ReadonlyMap<string, string>>();
/** What each open consumer has returned last. It stands in for a copy. */
const LATEST = new Map<object, GroupMetadata>();

export function noteTopicIds(
  consumer: object,
  group: GroupMetadata,
  partitions: readonly ReadPartition[],
): void {
  const ids = partitions.map(
    (each) => [`${each.topic}/${each.partition}`, each.deliveredTopicId] as const,
  );
  TOPIC_IDS.set(group, new Map(ids));
  LATEST.set(consumer, group);
}

export function forgetTopicIds(consumer: object): void {
  LATEST.delete(consumer);
}

/** "" unless `group` is that of a consumer in this process, which has delivered from the partition. */
export function notedTopicId(
  group: { readonly memberId?: string | undefined },
  topic: string,
  partition: number,
): string {
  const noted = TOPIC_IDS.has(group)
    ? group
    : [...LATEST.values()].find(({ memberId }) => memberId === group.memberId);
  return (noted && TOPIC_IDS.get(noted)?.get(`${topic}/${partition}`)) ?? "";
}
