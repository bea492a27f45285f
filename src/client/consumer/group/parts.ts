import type { ChangeSignal } from "../../change-signal.ts";
import type { ClusterClient } from "../../cluster/cluster-client.ts";
import type { GroupEvents } from "../../observability/group-events.ts";
import type { Deliveries } from "../core/unacknowledged.ts";
import type { ConsumerDriver } from "../driver.ts";
import type { GroupCore } from "./core/group-core.ts";
import type { ResolvedGroupOptions } from "./options.ts";

export interface GroupDriverOptions extends ResolvedGroupOptions {
  readonly fetching: ConsumerDriver;
  readonly deliveries: Deliveries;
  readonly change: ChangeSignal;
  /** Where to begin without a committed offset. */
  readonly autoOffsetReset: "earliest" | "latest" | "none";
  /** Whether the end of a partition is its last stable offset. Default true. */
  readonly readCommitted?: boolean | undefined;
}

export interface GroupParts {
  readonly core: GroupCore;
  readonly cluster: ClusterClient;
  readonly options: GroupDriverOptions;
  readonly events: GroupEvents;
  /** Aborts when the consumer closes. */
  readonly closing: AbortSignal;
  /** Schedules a drain of the core. */
  readonly touch: () => void;
  /** Makes the iteration throw the error. */
  readonly report: (error: unknown) => void;
  readonly isSubscribed: () => boolean;
  /** Whether the application has asked to leave. */
  readonly isLeaving: () => boolean;
}
