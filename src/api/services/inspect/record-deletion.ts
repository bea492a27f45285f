/** Deletes records in several partitions of a topic, and tells in which of them it succeeded. */

import type { Admin, CallOptions, DeletedRecords, RecordDeletion } from "../../../client/index.ts";
import { count } from "../../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";

export interface PartitionFailure {
  readonly partition: number;
  readonly error: OttlaError;
}

export interface Deletions {
  readonly deleted: readonly DeletedRecords[];
  readonly failed: readonly PartitionFailure[];
}

const NAMED_COUNT = 10;
/** Their messages describe a connection, and not the partition. */
const UNREACHABLE: readonly string[] = [
  "NETWORK_EXCEPTION",
  "BROKER_NOT_AVAILABLE",
  "NO_BROKER_REACHABLE",
];

/** `Admin.deleteRecords` rejects at the first failure, and does not say what it has deleted. */
export async function deleteInEach(
  admin: Admin,
  topic: { readonly partitions: readonly { readonly leader: number }[] },
  deletions: readonly RecordDeletion[],
  call: CallOptions = {},
): Promise<Deletions> {
  const results = new Map<RecordDeletion, DeletedRecords | PartitionFailure>();
  async function attempt(some: readonly RecordDeletion[]): Promise<void> {
    try {
      const answers = await admin.deleteRecords(some, call);
      for (const [index, each] of some.entries()) results.set(each, answers[index]!);
    } catch (thrown) {
      const cause = toOttlaError(thrown);
      const error = UNREACHABLE.includes(cause.code)
        ? new OttlaError(cause.code, "the partition's leader did not answer", { cause })
        : cause;
      // An outage concerns all partitions of a leader, but an offset only one.
      if (some.length > 1 && error.code === "OFFSET_OUT_OF_RANGE")
        for (const each of some) await attempt([each]);
      else for (const each of some) results.set(each, { partition: each.partition, error });
    }
  }
  const byLeader = Map.groupBy(deletions, ({ partition }) => topic.partitions[partition]?.leader);
  await Promise.all([...byLeader.values()].map(attempt));
  const ordered = deletions.map((each) => results.get(each)!);
  return {
    deleted: ordered.filter((each): each is DeletedRecords => !("error" in each)),
    failed: ordered.filter((each) => "error" in each),
  };
}

/** Undefined if every partition succeeded. */
export function deletionError({ deleted, failed }: Deletions): OttlaError | undefined {
  const first = failed[0]?.error;
  if (first === undefined || deleted.length === 0) return first;
  const numbers = failed.slice(0, NAMED_COUNT).map(({ partition }) => partition);
  const more = failed.length > NAMED_COUNT ? ` and ${failed.length - NAMED_COUNT} more` : "";
  const total = count(deleted.length + failed.length, "partition");
  const message = `records were deleted in ${deleted.length} of ${total}, and may remain in partition${failed.length === 1 ? "" : "s"} ${numbers.join(", ")}${more}: ${first.message}`;
  return new OttlaError(first.code, message);
}
