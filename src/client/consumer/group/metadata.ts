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
  readonly topicId: string;
}

/** The ids by `topic/partition`. They keep a transaction's offsets from a later topic of that name. */
const TOPIC_IDS = new WeakMap<object, ReadonlyMap<string, string>>();

export function noteTopicIds(group: GroupMetadata, partitions: readonly ReadPartition[]): void {
  const ids = partitions.map((each) => [`${each.topic}/${each.partition}`, each.topicId] as const);
  TOPIC_IDS.set(group, new Map(ids));
}

/** "" unless `group` came from `groupMetadata()` of a consumer that was reading the partition. */
export function notedTopicId(group: object, topic: string, partition: number): string {
  return TOPIC_IDS.get(group)?.get(`${topic}/${partition}`) ?? "";
}
