/** D5 to D7: the answers to deduplicated sends, and a recreated schedule, against the target's logs. */
import { text } from "../../../src/core/base/bytes.ts";
import { DEDUPLICATED_HEADER } from "../../../src/core/model/deduplication.ts";
import { DELIVERY_HEADERS } from "../../../src/core/model/schedules.ts";
import { readBatchHeader, recordsSection } from "../../../src/core/record/batch.ts";
import { decodeRecords } from "../../../src/core/record/records.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { wholeLogs } from "../observers/logs/whole-logs.ts";

export interface Delivery {
  readonly value: string;
  readonly dueMs: number;
  readonly deduplicationId: string | undefined;
}

export interface Answer {
  readonly id: string;
  /** Each send has its own. */
  readonly value: string;
  readonly duplicate: boolean;
}

/** Marks an id that may expire during the run. */
export const BRIEF = "brief ";

/** In the order of each partition. */
export function deliveriesIn(cluster: Cluster, topic: string): Delivery[] {
  const batches = wholeLogs(cluster, topic).flatMap((log) => log.batches);
  return batches.flatMap(({ bytes }) => {
    const header = readBatchHeader(bytes);
    return decodeRecords(header, recordsSection({ header, bytes })).map(({ headers, value }) => {
      const named = new Map(headers.map((each) => [each.key, text(each.value!)]));
      return {
        value: text(value!),
        dueMs: Number(named.get(DELIVERY_HEADERS.at)),
        deduplicationId: named.get(DEDUPLICATED_HEADER),
      };
    });
  });
}

/** The ids with an acknowledged record, or the original of a duplicate, that has not arrived. */
export function missingIds(
  answers: readonly Answer[],
  deliveries: readonly Delivery[],
): Set<string> {
  const values = new Set(deliveries.map(({ value }) => value));
  const ids = new Set(deliveries.map(({ deduplicationId }) => deduplicationId));
  const missing = answers.filter(
    ({ duplicate, id, value }) => !(duplicate ? ids.has(id) : values.has(value)),
  );
  return new Set(missing.map(({ id }) => id));
}

export function judgeDeduplication(
  cluster: Cluster,
  answers: readonly Answer[],
  deliveries: readonly Delivery[],
): void {
  const duplicates = new Set(
    answers.filter(({ duplicate }) => duplicate).map(({ value }) => value),
  );
  const seen = new Set<string | number>();
  for (const { deduplicationId: id, dueMs, value } of deliveries) {
    if (duplicates.has(value)) cluster.fail("D6 the result says whether a record is stored", value);
    const identity = id?.startsWith(BRIEF) === true ? value : (id ?? dueMs);
    const rule =
      id === undefined ? "D7 a recreated schedule repeats no run" : "D5 an id has one record";
    if (seen.has(identity)) cluster.fail(rule, String(identity));
    seen.add(identity);
  }
}
