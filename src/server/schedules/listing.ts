/** Lists the pending records of one partition of `__scheduled`, with what stops each. */

import { topicByName } from "../../core/metadata/image.ts";
import { SCHEDULE_REVISIONS_METADATA_VERSION } from "../../core/model/metadata-version.ts";
import {
  compareDue,
  mergeStops,
  type PendingSchedule,
  type ScheduleStop,
  type StoppedSchedules,
} from "../../core/model/schedules.ts";
import { refusalOfPending } from "../../core/schedule/claim.ts";
import { FIRST_PLACE } from "../../core/schedule/index-draft.ts";
import { denial } from "../../core/schedule/owners.ts";
import type { PendingRecord } from "../../core/schedule/records.ts";
import { idOfKey, laneTarget, recordKey } from "../../core/schedule/records.ts";
import { revisionOf } from "../../core/schedule/revision.ts";
import { partitionByKey } from "../../core/schedule/routing.ts";
import type { LaneHost } from "./lane.ts";
import type { ListSchedules, ScheduleList } from "./schedule-api.ts";

const IN_TRANSACTION: ScheduleStop = {
  reason: "transaction",
  message: "an open transaction replaces or cancels this id",
};

export async function listPending(
  host: LaneHost,
  { from, isVisible, limit, topic }: ListSchedules,
): Promise<ScheduleList> {
  const { index } = host;
  const isListed = (name: string): boolean =>
    (topic ?? name) === name && isVisible?.(name) !== false;
  let schedules: PendingSchedule[] = [];
  let pendingCount = 0;
  for (const [name, count] of [...index.counts]) {
    if (!isListed(laneTarget(name).topic)) continue;
    pendingCount += count;
    const worst = schedules[limit - 1];
    const most = schedules.length + limit;
    const lane = host.lane(name);
    const first = lane?.state.lowerBound ?? FIRST_PLACE;
    const stop = lane?.stop;
    await index.scan(name, compareDue(from, first) > 0 ? from : first, (record) => {
      if (worst !== undefined && compareDue(record, worst) > 0) return false;
      return schedules.push(describe(host, record, stop)) < most;
    });
    schedules = schedules.sort(compareDue).slice(0, limit);
  }
  if (index.hasHolds) {
    const keyOf = (each: PendingSchedule): string => recordKey(each.topic, each.id);
    const entries = await index.entries(schedules.map(keyOf));
    schedules = schedules.map((each) =>
      entries.get(keyOf(each))?.holds ? { ...each, stopped: each.stopped ?? IN_TRANSACTION } : each,
    );
  }
  const stopped = mergeStops(stoppedLanes(host).filter((each) => isListed(each.topic)));
  return { schedules, pendingCount, stopped };
}

/** The counts include claimed records, which are no longer pending. */
export function stoppedLanes(host: LaneHost): StoppedSchedules[] {
  return [...host.lanes()].flatMap(({ name, state, stop, target }) => {
    const count = (host.index.counts.get(name) ?? 0) + state.unsentCount;
    return stop === undefined || count === 0 ? [] : [{ topic: target.topic, count, ...stop }];
  });
}

function describe(
  { broker, standby }: LaneHost,
  record: PendingRecord,
  laneStop: ScheduleStop | undefined,
): PendingSchedule {
  const { content, dueMs, key, offset, timing } = record;
  const { cron = "", owner, timeZone = "" } = timing;
  const { partition, topic } = laneTarget(timing.lane);
  const id = idOfKey(key);
  const target = topicByName(broker.image(), topic);
  const refused = target && refusalOfPending(record, topic, broker.topicConfig(topic));
  const ownStop =
    denial(broker.access, owner, topic) ??
    (refused && { reason: "refused" as const, message: refused.message });
  return {
    topic,
    partition: partitionByKey(record, target?.partitions.length ?? 0) ?? partition,
    id,
    dueMs,
    offset,
    cron,
    timeZone,
    sizeBytes: content.length,
    owner: owner?.principal ?? "",
    stopped: standby ?? ownStop ?? laneStop ?? null,
    revision:
      broker.image().metadataVersion < SCHEDULE_REVISIONS_METADATA_VERSION
        ? ""
        : revisionOf(record),
  };
}
