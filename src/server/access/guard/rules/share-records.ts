/** The rules for fetching and acknowledging as a member of a share group. */

import type { ItemError } from "../../../../core/metadata/commands.ts";
import { refusedShare, refusedShareFetch } from "../../../queues/share/share-api.ts";
import type { Rights } from "../rights.ts";
import type { Rules } from "./rule.ts";

/** These requests name a topic by its id, so a refusal must not reveal the name of a hidden one. */
function topicCheck(rights: Rights, request: string): (topic: string) => ItemError | undefined {
  return (topic) => {
    const error = rights.refusal(request, "read", "topic", topic);
    if (error?.code !== "TOPIC_AUTHORIZATION_FAILED") return error;
    if (rights.allows("describe", "topic", topic)) return error;
    return { code: error.code, message: "the topic with this id may not be read" };
  };
}

/** A session has partitions that the request does not name, so the broker asks for each topic. */
export const SHARE_RECORD_RULES = {
  shareFetch({ broker, noteObstacle, rights }, request) {
    const noted = (refusal: ItemError | undefined): ItemError | undefined => {
      if (refusal?.code.endsWith("AUTHORIZATION_FAILED"))
        noteObstacle?.(request.groupId, "access-denied");
      return refusal;
    };
    const error = noted(rights.refusal("ShareFetch", "read", "group", request.groupId));
    if (error) return refusedShareFetch(error);
    const check = topicCheck(rights, "ShareFetch");
    const checkTopic = (topic: string) => {
      const refusal = noted(check(topic));
      if (refusal === undefined) rights.noteRead("ShareFetch", topic);
      return refusal;
    };
    const pending = broker.shareFetch({ ...request, checkTopic });
    // A waiting fetch acquires nothing after a change of the ACLs. The client's next one is checked.
    const unsubscribe = rights.onChanged(() => pending.finish());
    return { done: pending.done.finally(unsubscribe), finish: () => pending.finish() };
  },

  async shareAcknowledge({ broker, rights }, request) {
    const error = rights.refusal("ShareAcknowledge", "read", "group", request.groupId);
    if (error) return refusedShare(error);
    const checkTopic = topicCheck(rights, "ShareAcknowledge");
    return await broker.shareAcknowledge({ ...request, checkTopic });
  },
} satisfies Partial<Rules>;
