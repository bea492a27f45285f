/** Narrows a request about all topics to some of them. */
import { LIMITS } from "../../core/model/limits.ts";

export interface TopicSelection {
  /** For the request. Undefined asks for all topics. */
  readonly only: { readonly topics: readonly string[] } | undefined;
  /** For the response, which has all topics if there are too many to name, or the broker is of release 0.6.0. */
  readonly has: (topic: string) => boolean;
}

export function topicSelection(names: readonly string[] | undefined): TopicSelection {
  if (names === undefined) return { only: undefined, has: () => true };
  // Names may come from a member's subscription, which nothing has checked.
  const wanted = new Set(names.filter(({ length }) => length <= LIMITS.topicNameCharacters));
  return {
    only: wanted.size > LIMITS.topicsPerRequestCount ? undefined : { topics: [...wanted] },
    has: (topic) => wanted.has(topic),
  };
}
