/** Deletes a queue with its settings, and leaves no dead letter behind unnoticed. */
import { count } from "../../../core/base/text.ts";
import { defaultLetterTopic } from "../../../core/model/dead-letters.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import type { Admin } from "../../admin/admin.ts";
import { backlogsOf, deadCount, orIfDenied } from "./letters.ts";
import { settingsOf } from "./operations.ts";

/** Refuses while the default topic has letters. Returns a sentence about each thing that stays. */
export async function deleteQueue(admin: Admin, groupId: string): Promise<string[]> {
  const topic = defaultLetterTopic(groupId);
  const ownLetters = () => backlogsOf(admin, groupId, topic).catch(orIfDenied([]));
  const ownCount = deadCount(await ownLetters());
  if (ownCount > 0) {
    const message = `the queue has ${count(ownCount, "dead letter")}; run \`ottla queue redrive\` or \`ottla queue discard\` first`;
    throw new OttlaError("INVALID_REQUEST", message);
  }
  const namedCount = await settingsOf(admin, groupId)
    .then(async ({ deadLetterTopic }) =>
      deadCount(await backlogsOf(admin, groupId, deadLetterTopic)),
    )
    .catch(orIfDenied(0));
  const notes =
    namedCount === 0
      ? []
      : [
          `The queue's dead-letter topic keeps ${count(namedCount, "letter")}, until you delete them or set its retention.`,
        ];
  const missing = await admin
    .deleteGroups([groupId], { deleteConfigs: true })
    .catch((thrown: unknown) => {
      if (toOttlaError(thrown).code !== "GROUP_ID_NOT_FOUND") throw thrown;
      return toOttlaError(thrown);
    });
  // A last letter may have been written meanwhile.
  const left = await ownLetters();
  if (left.length === 0) {
    if (missing) throw missing;
    return notes;
  }
  if (deadCount(left) > 0) return [...notes, `Topic ${topic} stays, because it has new letters.`];
  return await admin.deleteTopics([topic], { ifExists: true }).then(
    () => notes,
    (thrown: unknown) => [...notes, `Topic ${topic} stays: ${toOttlaError(thrown).message}.`],
  );
}
