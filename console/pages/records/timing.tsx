/** When a record is delivered: at once, after a delay, at a time, or repeatedly. */
import type { VNode } from "preact";
import type { Options } from "../../lib/command-line.ts";
import type { Query } from "../../lib/router.ts";
import { Select, TextField } from "../../ui/fields.tsx";

const KINDS = [
  ["now", "Now"],
  ["delay", "After a delay"],
  ["at", "At a time"],
  ["cron", "Repeatedly"],
] as const;
/** The values are the command's units. */
const UNITS = [
  ["s", "seconds"],
  ["m", "minutes"],
  ["h", "hours"],
  ["d", "days"],
] as const;
const UNIT_MS = { s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

export interface Timing {
  readonly kind: (typeof KINDS)[number][0];
  readonly amount: string;
  readonly unit: keyof typeof UNIT_MS;
  readonly localTime: string;
  readonly cron: string;
  readonly timeZone: string;
  readonly id: string;
}

export function initialTiming(kind: Timing["kind"]): Timing {
  const { timeZone } = Intl.DateTimeFormat().resolvedOptions();
  return { kind, amount: "10", unit: "m", localTime: "", cron: "", timeZone, id: "" };
}

/** The same timing as parameters of the produce request, and as options of the command. */
export function timingOptions(timing: Timing): { query: Query; flags: Options } {
  const { amount, cron, kind, localTime, unit } = timing;
  const scheduleId = timing.id || undefined;
  switch (kind) {
    case "now":
      return { query: {}, flags: {} };
    case "delay":
      return {
        query: { scheduleId, delayMs: Number(amount) * UNIT_MS[unit] },
        flags: { delay: `${Number(amount)}${unit}` },
      };
    case "at": {
      // toJSON gives null for an invalid date.
      const at = new Date(localTime).toJSON() ?? "";
      return { query: { scheduleId, deliverAt: at }, flags: { at } };
    }
    case "cron": {
      const timeZone = timing.timeZone || undefined;
      return { query: { scheduleId, cron, timeZone }, flags: { cron, "time-zone": timeZone } };
    }
  }
}

export function TimingFields(props: {
  timing: Timing;
  /** Leaves out the choice to deliver at once. */
  scheduled: boolean;
  onChange: (timing: Timing) => void;
}): VNode {
  const { timing } = props;
  const { kind } = timing;
  const bound = <Name extends keyof Timing>(name: Name) => ({
    value: timing[name],
    onChange: (value: Timing[Name]) => props.onChange({ ...timing, [name]: value }),
  });
  return (
    <>
      <div class="fields">
        <Select label="Deliver" options={KINDS.slice(props.scheduled ? 1 : 0)} {...bound("kind")} />
        {kind === "delay" && (
          <>
            <TextField label="Delay" min={0} required {...bound("amount")} />
            <Select label="Unit" options={UNITS} {...bound("unit")} />
          </>
        )}
        {kind === "cron" && (
          <>
            <TextField label="Cron" mono required placeholder="0 9 * * 1-5" {...bound("cron")} />
            <TextField label="Time zone" placeholder="UTC" {...bound("timeZone")} />
          </>
        )}
      </div>
      {kind === "at" && <TextField label="Local time" dateTime required {...bound("localTime")} />}
      {kind !== "now" && (
        <TextField
          label="Schedule id"
          mono
          required={kind === "cron"}
          hint={`${kind === "cron" ? "" : "Optional. "}It replaces the topic's pending record with this id.`}
          {...bound("id")}
        />
      )}
    </>
  );
}
