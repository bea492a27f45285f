import type { VNode } from "preact";
import type { DiskUse } from "../lib/disks.ts";
import { size } from "../lib/format.ts";

const TONES = { fine: undefined, filling: "warn", full: "bad", offline: "bad" } as const;

export function DiskMeter({ disk, label }: { disk: DiskUse; label?: string }): VNode {
  const { brokerId, path, share, state, totalBytes, usableBytes } = disk;
  const percent = `${Math.round(100 * share)}%`;
  const free = state === "offline" ? "offline" : `${size(usableBytes)} free of ${size(totalBytes)}`;
  return (
    <span class="disk" data-tone={TONES[state]} title={`${path} on broker ${brokerId}: ${free}`}>
      {label} {state === "full" || state === "offline" ? state : percent}
      <span class="meter wide-only">
        <i style={{ width: percent }} />
      </span>
    </span>
  );
}
