/** A mirrored topic's state, in the list of topics and on the topic's page. */
import type { VNode } from "preact";
import type { Mirror, Topic } from "../../lib/contract.ts";
import { duration, number, printable } from "../../lib/format.ts";
import { needs } from "../../lib/rights.ts";
import { Badge, Notice } from "../../ui/status.tsx";
import type { Column } from "../../ui/table.tsx";

export const takesWrites = ({ internal, readOnly }: Topic): boolean => !internal && !readOnly;

/** A promoted or demoted topic follows no source, so it has no lag. */
const followed = ({ mirror }: Topic): Mirror | null =>
  mirror?.state === "mirroring" || mirror?.state === "stopped" ? mirror : null;

const caughtUp = ({ caughtUpAgeMs: ms }: Mirror): string =>
  ms === null ? "not yet" : `${duration(Math.max(ms, 1000))} ago`;

function stateOf({ mirror }: Topic): { label: string; tone: "info" | "warn" | "bad" } {
  if (mirror === null) return { label: "Read-only", tone: "info" };
  if (mirror.state === "demoted") return { label: "Demoted", tone: "info" };
  if (mirror.state === "stopped") return { label: "Stopped", tone: "bad" };
  if (mirror.stale) return { label: "Stale", tone: "warn" };
  return { label: mirror.caughtUpAgeMs === null ? "First copy" : "Mirroring", tone: "info" };
}

function problemOf({ mirror }: Topic): string | undefined {
  const problem = mirror?.stopReason ?? mirror?.problem;
  if (problem) return printable(problem);
  return mirror?.stale ? "the copier has not caught up for over a minute" : undefined;
}

export const MIRROR_COLUMNS: readonly Column<Topic>[] = [
  {
    title: "Mirror",
    sort: (row) => (row.readOnly ? ["bad", "warn", "info"].indexOf(stateOf(row).tone) : null),
    cell: (topic) => {
      const { label, tone } = stateOf(topic);
      const problem = problemOf(topic);
      return (
        topic.readOnly && (
          <span title={problem}>
            <Badge tone={tone}>{label}</Badge> <span class="soft small wide-only">{problem}</span>
          </span>
        )
      );
    },
  },
  {
    title: "Lag",
    sort: (row) => followed(row)?.lag ?? null,
    number: true,
    wideOnly: true,
    cell: (row) => followed(row) && number(row.mirror?.lag),
  },
  {
    title: "Caught up",
    sort: (row) => followed(row) && (row.mirror?.caughtUpAgeMs ?? Infinity),
    number: true,
    wideOnly: true,
    cell: (row) => {
      const mirror = followed(row);
      return mirror && caughtUp(mirror);
    },
  },
];

export function MirrorNotice({ topic }: { topic: Topic }): VNode {
  const { label, tone } = stateOf(topic);
  const mirror = followed(topic);
  const problem = problemOf(topic);
  return (
    <Notice tone={tone}>
      <strong>{label}.</strong>{" "}
      {mirror === null ? (
        <>
          This topic takes no writes. Write to the primary cluster instead.
          {topic.mirror === null && (
            <p>Its mirror's state is hidden. {needs("describe", "cluster")}</p>
          )}
        </>
      ) : (
        <>
          This topic is a read-only mirror from cluster{" "}
          <span class="mono">{printable(mirror.sourceClusterId ?? "")}</span>.
          <p>
            Lag: {number(mirror.lag)} · Caught up: {caughtUp(mirror)}
            {mirror.cutAgeMs !== undefined &&
              ` · Newest cut: ${duration(Math.max(mirror.cutAgeMs, 1000))} ago`}
          </p>
          {problem && <p>Problem: {problem}</p>}
        </>
      )}
    </Notice>
  );
}
