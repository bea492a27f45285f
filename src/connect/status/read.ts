/** Reads the status of connectors, for the command and the HTTP API. It loads no connector. */
import { fewAtOnce } from "../../client/admin/few-at-once.ts";
import { connectorOfStatusTopic, connectorTopic } from "../../core/model/connectors.ts";
import {
  findTopics,
  type Operator,
  patient,
  rangeOf,
  whyUnknown,
} from "../../streams/runtime/admin/operator.ts";
import { type ConnectorStatus, deriveStatus, type Entry, unknownStatus } from "./core/status.ts";
import { decodeReport } from "./report.ts";

/** Enough to have a report of each of 100 copies. */
const REPORTS_COUNT = 200;

/** The connectors that have a status topic among `topics`, sorted. */
export function connectorNames(topics: readonly string[]): string[] {
  return topics.flatMap((topic) => connectorOfStatusTopic(topic) ?? []).sort();
}

/** Leaves out a connector whose status topic is missing or hidden. */
export async function readStatuses(
  operator: Operator,
  names: readonly string[],
): Promise<ConnectorStatus[]> {
  const topics = await findTopics(
    operator,
    names.map((name) => connectorTopic(name, "status")),
  );
  // Brokers stamp the reports, so no clock of a connector or a reader takes part. A slow read must not age them.
  const nowMs = await operator.admin.clusterTime(patient(operator));
  const statuses = await fewAtOnce(names, async (name) => {
    const topic = topics.get(connectorTopic(name, "status"));
    if (topic === undefined) return [];
    if (!operator.allows("read", "topic", topic.name))
      return unknownStatus(name, `you need Read on topic ${topic.name}`);
    try {
      const range = await rangeOf(operator, topic);
      const from = Math.max(range.from, range.to - REPORTS_COUNT);
      const entries: Entry[] = [];
      for await (const records of operator.read({ ...range, from })) {
        for (const { timestamp, value } of records)
          entries.push({ atMs: timestamp, report: decodeReport(value) });
      }
      return deriveStatus(name, entries, nowMs);
    } catch (thrown) {
      return unknownStatus(name, whyUnknown(thrown));
    }
  });
  return statuses.flat();
}
