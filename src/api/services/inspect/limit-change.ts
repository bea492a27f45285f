/** Changes a topic limit for the command and the HTTP API, which also report the topics that break it. */
import type { AccessChange, Admin } from "../../../client/index.ts";
import { count } from "../../../core/base/text.ts";
import {
  limitTitle,
  type TopicLimitAlteration,
  type TopicLimitDescription,
} from "../../../core/model/topic-limits.ts";

export async function changeLimit(
  admin: Admin,
  alteration: TopicLimitAlteration,
): Promise<AccessChange> {
  const [change] = await admin.alterTopicLimits([alteration]);
  // The change has been made, so a failure here must not report it as refused.
  const violations = await admin.describeTopicLimits().then(
    (limits) => limits.filter(({ prefix }) => prefix === alteration.prefix).flatMap(violationLines),
    (error: Error) => [`it is unknown which topics break the limit: ${error.message}`],
  );
  return { changed: change?.changed ?? true, warnings: violations };
}

export function violationLines(limit: TopicLimitDescription): string[] {
  const lines = limit.violations.map(({ message, topic }) =>
    topic === null ? message : `topic ${topic}: ${message}`,
  );
  const restCount = limit.violationsCount - lines.length;
  if (restCount > 0)
    lines.push(`${limitTitle(limit)} has ${count(restCount, "unlisted violation")}`);
  return lines;
}
