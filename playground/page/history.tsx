/** What became of the records, and what the cluster did. */
import type { VNode } from "preact";
import { number } from "../../console/lib/format.ts";
import { Icon, type IconName } from "../../console/ui/icon.tsx";
import { Card } from "../../console/ui/layout.tsx";
import type { Tone } from "../../console/ui/status.tsx";
import type { Fate } from "../run/ledger.ts";
import type { View } from "../run/player.ts";
import { seconds } from "./time-controls.tsx";

const FATES: Record<Fate, { label: string; tone: Tone; icon: IconName; isRare?: true }> = {
  waiting: { label: "Waiting", tone: "warn", icon: "schedules" },
  sent: { label: "Unconfirmed", tone: "neutral", icon: "send", isRare: true },
  acknowledged: { label: "Acked, unread", tone: "info", icon: "records" },
  read: { label: "Read", tone: "good", icon: "check" },
  failed: { label: "Failed", tone: "bad", icon: "close", isRare: true },
  aborted: { label: "Aborted", tone: "neutral", icon: "erase", isRare: true },
  lost: { label: "Lost", tone: "bad", icon: "warn" },
};

export function Records({ view: { records, totals } }: { view: View }): VNode {
  const shown = (Object.keys(FATES) as Fate[]).filter(
    (fate) => totals[fate] || !FATES[fate].isRare,
  );
  return (
    <Card title="Records" aside="As the clients see them" padded>
      <dl class="totals">
        {shown.map((fate) => (
          <div key={fate} data-tone={totals[fate] ? FATES[fate].tone : "neutral"}>
            <dt>
              <Icon name={FATES[fate].icon} size={13} />
              {FATES[fate].label}
            </dt>
            <dd>{number(totals[fate] ?? 0)}</dd>
          </div>
        ))}
      </dl>
      <ol class="records">
        {records.map(({ fate, id }) => (
          <li key={id} data-tone={FATES[fate].tone} data-fate={fate}>
            <Icon name={FATES[fate].icon} size={11} />#{id}
            <span class="visually-hidden"> {FATES[fate].label}</span>
          </li>
        ))}
      </ol>
    </Card>
  );
}

export function Events({ view }: { view: View }): VNode {
  return (
    <Card title="What happened" aside="Newest first">
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: a long list must scroll by keyboard */}
      <ol class="events" aria-label="Events" tabIndex={0}>
        {view.lines.map(({ atMs, id, text, tone }) => (
          <li key={id} data-tone={tone}>
            <span class="soft">{seconds(atMs)}</span>
            <i class="dot" />
            {text}
          </li>
        ))}
      </ol>
    </Card>
  );
}
