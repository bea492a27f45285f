/** What the plan of a recovery says of tiered records. */
import type { TieredData } from "../../server/recovery/tiered-data.ts";
import { formatTable, printable, styledIf } from "../output.ts";

type Report = ReturnType<typeof tieredReport>;

export function tieredReport({ kept, ...data }: TieredData) {
  const topics = kept.map(({ topicId, name, reason }) => ({
    topicId,
    topic: name ?? null,
    reason,
  }));
  return { ...data, kept: topics };
}

/** No lines if the cluster has nothing to do with tiering. */
export function formatTieredData(report: Report): string[] {
  const { url, error, partitions } = report;
  const notes = notesOf(report).map((line) => `- ${printable(line)}`);
  if (notes.length === 0) return [];
  const rows = partitions.map(({ hasMissingObjects: isBad, ...one }) => [
    one.topic,
    one.partition,
    one.knownEndOffset,
    one.startOffset ?? "-",
    one.endOffset ?? "-",
    styledIf(isBad, "bad", isBad ? "missing" : "ok"),
  ]);
  const head = ["Topic", "Partition", "KnownEnd", "StoreStart", "StoreEnd", "Objects"];
  const isRead = url !== null && error === null && rows.length > 0;
  return ["", "Tiered records:", ...(isRead ? [formatTable(head, rows)] : []), ...notes];
}

function notesOf({ url, error, partitions, changes, kept }: Report): string[] {
  const topics = [...new Set(partitions.map(({ topic }) => topic))].join(", ");
  if (url === null) {
    const line = `remote.log.storage.url is not set, so the tiered records of ${topics} cannot be read. They stay in the object store.`;
    return topics === "" ? [] : [line];
  }
  const lines =
    error === null
      ? [
          topics !== "" &&
            `These partitions keep their records in the object store ${url}, and go on tiering.`,
          partitions.some(({ hasMissingObjects }) => hasMissingObjects) &&
            "Records with missing objects cannot be read. Check that this is the right store. The lost cluster may also have deleted the topic.",
        ]
      : [
          `The object store could not be read: ${error}`,
          topics !== "" && `These topics serve no clients until it answers: ${topics}.`,
          "Tiered topics and settings that this node does not know are not brought back, but their objects are kept. If you can, repair the store and print the plan again.",
        ];
  const keptLines = kept.map(
    ({ topic, topicId, reason }) =>
      `The objects of topic ${topic ?? topicId} stay in the store and are never deleted: ${reason}.`,
  );
  const question =
    topics !== "" &&
    'If the stored log would replace local records that may be newer, a partition serves no clients. Its leader then logs "until an operator decides", with the choices.';
  return [...lines, ...changes, ...keptLines, question].filter((line) => line !== false);
}
