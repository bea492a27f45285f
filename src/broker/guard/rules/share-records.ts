/** The rules for fetching and acknowledging as a member of a share group. */
import { refusedShare, refusedShareFetch } from "../../share/share-api.ts";
import type { Rules } from "./rule.ts";

/** A session has partitions that the request does not name, so the broker asks for each topic. */
export const SHARE_RECORD_RULES = {
  shareFetch({ broker, rights }, request) {
    const groupRefusal = () => rights.refusal("ShareFetch", "read", "group", request.groupId);
    const error = groupRefusal();
    if (error) return refusedShareFetch(error);
    const checkTopic = (topic: string) => rights.refusal("ShareFetch", "read", "topic", topic);
    const pending = broker.shareFetch({ ...request, checkTopic });
    // A waiting fetch acquires nothing after a change of the ACLs. The client's next one is checked.
    const unsubscribe = rights.onChanged(() => pending.finish());
    return { done: pending.done.finally(unsubscribe), finish: () => pending.finish() };
  },

  async shareAcknowledge({ broker, rights }, request) {
    const error = rights.refusal("ShareAcknowledge", "read", "group", request.groupId);
    if (error) return refusedShare(error);
    const checkTopic = (topic: string) =>
      rights.refusal("ShareAcknowledge", "read", "topic", topic);
    return await broker.shareAcknowledge({ ...request, checkTopic });
  },
} satisfies Partial<Rules>;
