/** Puts the events of the SDK's clients into the timeline of the process that they run in. */
import { systemDiagnostics } from "../../adapters/system/system-diagnostics.ts";
import { type AllEvents, type EventName, LOG_LINES } from "../../client/observability/events.ts";
import type { Diagnostics } from "../../ports/diagnostics.ts";
import { messageOf } from "./outcome.ts";

const CHANGES = { assigned: "is assigned", revoked: "gives up", lost: "has lost" };

const TEXTS: { readonly [Name in EventName]?: (event: AllEvents[Name]) => string } = {
  rebalance: ({ groupId, partitions, type }) => {
    const names = partitions.map(({ partition, topic }) => `${topic}-${partition}`);
    return `${CHANGES[type]} ${names.join(", ") || "no partitions"} in group ${groupId}`;
  },
  commit: ({ offsets }) => `has committed ${offsetsText(offsets)}`,
  transaction: ({ outcome }) => `ends a transaction: ${outcome}`,
  error: (event) =>
    `reports: ${LOG_LINES.error(event)[1]} (${messageOf(event.error).split("\n")[0]})`,
};

/** Does not subscribe to Node's channels, whose subscriptions can depend on garbage collection. */
export function timelineDiagnostics(
  log: (text: string) => void,
  onRebalance: (event: AllEvents["rebalance"]) => void,
): Diagnostics {
  return {
    warn: systemDiagnostics.warn,
    channel(name) {
      const real = systemDiagnostics.channel(name);
      const describe = TEXTS[name.replace("ottla:", "") as EventName];
      return {
        hasSubscribers: true,
        publish(event) {
          if (describe !== undefined) log(describe(event as never));
          if (name === "ottla:rebalance") onRebalance(event as never);
          real.publish(event);
        },
      };
    },
  };
}

export function offsetsText(offsets: AllEvents["commit"]["offsets"]): string {
  return offsets
    .map(({ offset, partition, topic }) => `offset ${offset} of ${topic}-${partition}`)
    .join(", ");
}
