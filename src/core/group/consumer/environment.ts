import type { TopicCatalog } from "../kind.ts";
import type { ConsumerGroupSettings } from "./settings.ts";

/** What consumer groups need from the broker. */
export interface ConsumerEnvironment {
  readonly topics: TopicCatalog;
  settingsOf(groupId: string): ConsumerGroupSettings;
  /** Compiles an RE2 pattern to a test of whole names. Throws INVALID_REGULAR_EXPRESSION. */
  compilePattern(pattern: string): (topic: string) => boolean;
}
