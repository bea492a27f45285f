/** Logs and counts the changes that the active controller has committed. */
import type { MetadataImage } from "../../core/metadata/image.ts";
import type {
  ClientQuotaRecord,
  MetadataRecord,
  PartitionChangeRecord,
} from "../../core/metadata/records.ts";
import { NONE } from "../../core/model/ids.ts";
import { storedQuotaWarnings } from "../../core/security/ineffective.ts";
import { quotaEntityKey } from "../../core/security/quota/entity.ts";
import type { Meter } from "../../ports/meter.ts";
import type { Ports } from "../../ports/ports.ts";

/** Limit on the leader changes logged per proposal. A dead broker may have led thousands. */
const LINES_MAX = 50;

/**
 * Starts the series at 0, because Prometheus does not see a series' first sample as an increase.
 */
export function countNoElections(meter: Meter): void {
  for (const kind of ["clean", "elr", "unclean"]) {
    meter.count("ottla_controller_leader_elections_total", { kind }, 0);
  }
}

export function reportChanges(
  ports: Pick<Ports, "logger" | "meter">,
  { before, after }: { readonly before: MetadataImage; readonly after: MetadataImage },
  records: readonly MetadataRecord[],
): void {
  let leadersCount = 0;
  for (const record of records) {
    if (record.type === "feature-level" && before.metadataVersion > 0) {
      const levels = { from: before.metadataVersion, to: record.level };
      ports.logger.info("metadata.version was raised", levels);
    }
    if (record.type === "rename-topic") {
      const names = { from: before.topics.get(record.topicId)?.name, to: record.name };
      ports.logger.warn("a topic was renamed, because brokers now use its name", names);
    }
    if (record.type === "voters") ports.logger.info("the voters were set", { voters: record.ids });
    if (record.type === "client-quota") warnIfUnenforced(ports, record);
    if (record.type !== "partition-change" || record.leader === undefined) continue;
    leadersCount++;
    if (record.leader !== NONE) countElection(ports, before, record);
    if (record.unclean === true || leadersCount <= LINES_MAX) reportLeader(ports, after, record);
  }
  if (leadersCount > LINES_MAX) {
    ports.logger.info("more partition leaders changed", { count: leadersCount - LINES_MAX });
  }
}

/** Kafka's protocol cannot warn the tool that set the quota. */
function warnIfUnenforced(
  { logger }: Pick<Ports, "logger">,
  { entity, key, value }: ClientQuotaRecord,
): void {
  if (value === null) return;
  for (const reason of storedQuotaWarnings(entity, [key]))
    logger.warn("a quota has no effect", { entity: quotaEntityKey(entity), reason });
}

function countElection(
  { meter }: Pick<Ports, "meter">,
  before: MetadataImage,
  { topicId, partition, leader = NONE, unclean }: PartitionChangeRecord,
): void {
  const isr = before.topics.get(topicId)?.partitions[partition]?.isr ?? [];
  const kind = unclean === true ? "unclean" : isr.includes(leader) ? "clean" : "elr";
  meter.count("ottla_controller_leader_elections_total", { kind }, 1);
  if (kind === "unclean") {
    meter.count("kafka_controller_controllerstats_uncleanleaderelections_total", {}, 1);
  } else if (kind === "elr") {
    const name = "kafka_controller_controllerstats_electionfromeligibleleaderreplicas_total";
    meter.count(name, {}, 1);
  }
}

function reportLeader(
  { logger }: Pick<Ports, "logger">,
  image: MetadataImage,
  { topicId, partition, leader, isr, unclean }: PartitionChangeRecord,
): void {
  const topic = image.topics.get(topicId);
  const fields = {
    topic: topic?.name ?? topicId,
    partition,
    leader,
    leaderEpoch: topic?.partitions[partition]?.leaderEpoch,
    isr: isr ?? topic?.partitions[partition]?.isr,
  };
  if (unclean === true) {
    logger.warn("unclean election: acknowledged records may be lost", fields);
  } else if (leader === NONE) logger.warn("a partition has no leader", fields);
  else logger.info("partition leader changed", fields);
}
