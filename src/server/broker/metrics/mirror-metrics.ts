/** The gauges of mirrored topics. They come from the metadata, so they outlive a dead copier. */

import type { MetadataImage } from "../../../core/metadata/image.ts";
import { isMirror } from "../../../core/metadata/mirrors.ts";
import { mirrorsState } from "../../../core/metadata/uncopied.ts";
import { mirrorStatus } from "../../../core/model/mirror-status.ts";
import { listUncopied } from "../../../core/model/uncopied.ts";
import type { SetGauge } from "../../../ports/meter.ts";
import type { Ports } from "../../../ports/ports.ts";
import { TimeSlices } from "../../concurrency/time-slices.ts";

export async function showMirrors(
  set: SetGauge,
  ports: Ports,
  image: MetadataImage,
): Promise<void> {
  const slices = new TimeSlices(ports);
  const nowMs = ports.clock.wallMs();
  for (const { mirror: mark, name: topic } of image.topics.values()) {
    if (mark === undefined || !isMirror(mark)) continue;
    const { caughtUpAgeMs, cutAgeMs, lag, reportAgeMs, stale } = mirrorStatus(mark, nowMs);
    if (caughtUpAgeMs !== null) {
      set("ottla_mirror_caught_up_age_seconds", { topic }, caughtUpAgeMs / 1_000);
    }
    if (cutAgeMs !== undefined) set("ottla_mirror_cut_age_seconds", { topic }, cutAgeMs / 1_000);
    set("ottla_mirror_report_age_seconds", { topic }, reportAgeMs / 1_000);
    set("ottla_mirror_lag", { topic }, lag);
    set("ottla_mirror_stale", { topic }, Number(stale));
    set("ottla_mirror_stopped", { topic }, Number(mark.state === "stopped"));
    if (slices.due) await slices.pause();
  }
  for (const { ageMs, kind, name, sourceClusterId: source } of listUncopied(
    mirrorsState(image, nowMs),
  )) {
    const [group, topic] = kind === "group" ? [name, ""] : ["", name];
    set("ottla_mirror_uncopied_age_seconds", { group, kind, source, topic }, ageMs / 1_000);
    if (slices.due) await slices.pause();
  }
}
