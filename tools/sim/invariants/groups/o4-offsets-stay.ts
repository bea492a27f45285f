/**
 * O4, on the coordinator's log: while a group has members, no offset of an existing topic that they
 * subscribe to is removed, however old it is. A group whose members have nothing to read commits nothing,
 * and would start over with its next rebalance. Sources: KIP-211, KIP-496, KAFKA-8069. Deletion on request
 * is not judged here, because no client in a run asks for it.
 */
import { subscribedTopics } from "../../../../src/core/group/classic/consumer-protocol.ts";
import {
  decodeGroupValue,
  type GroupValue,
} from "../../../../src/core/group/offsets-topic/records.ts";
import { coordinatorLogs, offsetsRecords } from "../../observers/logs/offsets-log.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";

/** A group that is rebalancing, or has a subscription that cannot be read, may consume any topic. */
function mayConsume(group: GroupValue | undefined, topic: string): boolean {
  if (group === undefined) return false;
  return group.members.some(
    ({ subscription }) =>
      group.completing || (subscribedTopics(subscription)?.includes(topic) ?? true),
  );
}

export function offsetsStay(context: RunContext): Invariant {
  return {
    atEnd() {
      const { topicIds } = context.newestImage();
      for (const log of coordinatorLogs(context)) {
        const living = new Map<string, GroupValue>();
        for (const { key, value, offset } of offsetsRecords(log)) {
          const { groupId } = key;
          if (key.type === "group") {
            if (value === null) living.delete(groupId);
            else living.set(groupId, decodeGroupValue(value));
          } else if (
            key.type === "offset" &&
            value === null &&
            mayConsume(living.get(groupId), key.topic) &&
            topicIds.has(key.topic)
          ) {
            const what = `the offset of ${key.topic}-${key.partition}`;
            context.fail(
              "O4 offsets stay as long as the group lives",
              `${log.key}:${offset}: ${what} is removed from ${groupId}, which has members`,
            );
            return;
          }
        }
      }
    },
  };
}
