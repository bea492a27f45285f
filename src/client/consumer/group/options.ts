/** A group consumer's options: Kafka's, in camel case. */
import { ASSIGNORS } from "../../../core/group/assignors/all.ts";
import type { Assignor } from "../../../core/group/assignors/assignor.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { checkString, describeValue } from "../../arguments.ts";
import { RETRY_LIMITS } from "../../cluster/cluster-client.ts";
import { integerOption } from "../../options.ts";
import type { GroupCoreOptions } from "./core/group-core.ts";

export type AssignorName = "range" | "roundrobin" | "sticky" | "cooperative-sticky";

export type GroupProtocol = "classic" | "consumer";

export interface GroupOptions {
  /** The group to join and commit for. */
  readonly groupId?: string | undefined;
  /**
   * "consumer" (KIP-848): the broker assigns partitions, and a rebalance pauses only those that
   * move. The broker's settings then replace `sessionTimeoutMs`,
   * `heartbeatIntervalMs` and `partitionAssignmentStrategy`. Default "classic".
   */
  readonly groupProtocol?: GroupProtocol | undefined;
  /**
   * With `groupProtocol` "consumer": the broker's assignor, "uniform" or "range". Default: the first
   * of the broker's `group.consumer.assignors`.
   */
  readonly groupRemoteAssignor?: string | undefined;
  /**
   * Makes the consumer a static member (KIP-345): a restart within the session timeout moves no
   * partitions. Must be unique in the group.
   */
  readonly groupInstanceId?: string | undefined;
  /** See `ClientOptions`. */
  readonly clientId?: string | undefined;
  /**
   * A member is removed after this long without heartbeats, in ms. Default: 45,000, or 5 s after its
   * connection has closed, as when the process dies. A static member always gets the whole timeout.
   */
  readonly sessionTimeoutMs?: number | undefined;
  /** Must be less than `sessionTimeoutMs`. Default: a third of it, at most 3,000. */
  readonly heartbeatIntervalMs?: number | undefined;
  /**
   * Maximum time between two requests for a message, in ms. A slower consumer leaves its group and
   * rejoins at its next request. A rebalance waits this long for a message in progress, which is
   * then redelivered. Default 300,000.
   */
  readonly maxPollIntervalMs?: number | undefined;
  /**
   * Assignors in order of preference: "range", "roundrobin", "sticky" or "cooperative-sticky". All
   * members must share one. A rebalance revokes all partitions first, unless "cooperative-sticky"
   * stands alone. Default ["range", "cooperative-sticky"].
   */
  readonly partitionAssignmentStrategy?: readonly AssignorName[] | undefined;
  /**
   * Commits processed offsets periodically, before partitions are revoked, and on close. A message
   * counts as processed when the next one is requested or its handler returns. Default true.
   */
  readonly enableAutoCommit?: boolean | undefined;
  /** Auto-commit interval, in ms. Default 5,000. */
  readonly autoCommitIntervalMs?: number | undefined;
  /** Interval of the metadata refresh that discovers new topics and partitions. Default 300,000. */
  readonly metadataMaxAgeMs?: number | undefined;
}

export interface ResolvedGroupOptions {
  readonly core: GroupCoreOptions;
  readonly protocol: GroupProtocol;
  /** Whether the coordinator may take a closed connection for the member's death. */
  readonly leavesWhenClosed: boolean;
  /** "" for the broker's default. */
  readonly remoteAssignor: string;
  readonly enableAutoCommit: boolean;
  readonly autoCommitIntervalMs: number;
  readonly metadataMaxAgeMs: number;
}

const STALL_MS = 2_000;
const LONGEST_MS = 0x7fff_ffff;
const INSTANCE_ID = /^[a-zA-Z0-9._-]{1,249}$/;
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are what an id must not have
const CONTROL = /[\u0000-\u001f\u007f]/;
const DEFAULT_STRATEGY: readonly AssignorName[] = ["range", "cooperative-sticky"];

/** Checks and completes the options; undefined without a group. Throws INVALID_ARGUMENT, INVALID_GROUP_ID. */
export function groupOptions(
  options: GroupOptions,
  requestTimeoutMs: number,
): ResolvedGroupOptions | undefined {
  const { groupId } = options;
  if (groupId === undefined) {
    if (options.groupInstanceId === undefined) return undefined;
    throw invalid("groupId", "missing", "a group id, because groupInstanceId is set");
  }
  checkGroupId(groupId);
  const { clientId = "ottla", groupInstanceId } = options;
  checkString("clientId", clientId);
  if (groupInstanceId !== undefined && groupInstanceId !== null)
    checkString("groupInstanceId", groupInstanceId);
  if (groupInstanceId !== undefined && !INSTANCE_ID.test(groupInstanceId)) {
    const shown = JSON.stringify(groupInstanceId.slice(0, 100));
    throw invalid("groupInstanceId", shown, "1 to 249 characters of a-z A-Z 0-9 . _ -");
  }
  if (clientId.length > LIMITS.groupIdCharacters || CONTROL.test(clientId)) {
    const allowed = `at most ${LIMITS.groupIdCharacters} characters, no control characters`;
    throw invalid("clientId", JSON.stringify(clientId.slice(0, 100)), allowed);
  }
  const sessionTimeoutMs = integerOption("sessionTimeoutMs", options.sessionTimeoutMs, 45_000, {
    min: 1,
    max: LONGEST_MS,
  });
  const heartbeatIntervalMs = integerOption(
    "heartbeatIntervalMs",
    options.heartbeatIntervalMs,
    Math.min(3_000, Math.max(1, Math.floor(sessionTimeoutMs / 3))),
    { min: 1, max: Math.max(1, sessionTimeoutMs - 1) },
  );
  const milliseconds = { min: 1, max: LONGEST_MS };
  return {
    ...protocolOf(options),
    leavesWhenClosed: (groupInstanceId ?? options.sessionTimeoutMs ?? undefined) === undefined,
    core: {
      groupId,
      groupInstanceId: groupInstanceId ?? null,
      clientId,
      sessionTimeoutMs,
      heartbeatIntervalMs,
      maxPollIntervalMs: integerOption(
        "maxPollIntervalMs",
        options.maxPollIntervalMs,
        300_000,
        milliseconds,
      ),
      assignors: assignorsOf(options.partitionAssignmentStrategy ?? DEFAULT_STRATEGY),
      requestTimeoutMs,
      stallMs: STALL_MS,
      retry: RETRY_LIMITS,
    },
    enableAutoCommit: options.enableAutoCommit ?? true,
    autoCommitIntervalMs: integerOption(
      "autoCommitIntervalMs",
      options.autoCommitIntervalMs,
      5_000,
      milliseconds,
    ),
    metadataMaxAgeMs: integerOption(
      "metadataMaxAgeMs",
      options.metadataMaxAgeMs,
      300_000,
      milliseconds,
    ),
  };
}

/** What replaces each option of the classic protocol. */
const CLASSIC_ONLY = {
  sessionTimeoutMs: "the group's setting consumer.session.timeout.ms",
  heartbeatIntervalMs: "the group's setting consumer.heartbeat.interval.ms",
  partitionAssignmentStrategy: "groupRemoteAssignor",
} as const;

function protocolOf(
  options: GroupOptions,
): Pick<ResolvedGroupOptions, "protocol" | "remoteAssignor"> {
  const { groupProtocol: protocol = "classic", groupRemoteAssignor: assignor } = options;
  if (protocol !== "classic" && protocol !== "consumer") {
    throw invalid("groupProtocol", describeValue(protocol), '"classic" or "consumer"');
  }
  if (assignor !== undefined) {
    checkString("groupRemoteAssignor", assignor);
    if (protocol === "classic") {
      throw invalid(
        "groupRemoteAssignor",
        describeValue(assignor),
        'none without groupProtocol "consumer"',
      );
    }
  }
  for (const [name, instead] of Object.entries(CLASSIC_ONLY)) {
    if (protocol === "classic" || options[name as keyof GroupOptions] === undefined) continue;
    throw invalid(name, "set", `none with groupProtocol "consumer": use ${instead}`);
  }
  return { protocol, remoteAssignor: assignor ?? "" };
}

function checkGroupId(groupId: string): void {
  checkString("groupId", groupId);
  const most = LIMITS.groupIdCharacters;
  if (groupId !== "" && groupId.length <= most && !CONTROL.test(groupId)) return;
  const shown = JSON.stringify(groupId.slice(0, 100));
  throw new OttlaError(
    "INVALID_GROUP_ID",
    `groupId is ${shown} (${groupId.length} characters); expected 1 to ${most} characters without control characters`,
    { field: "groupId" },
  );
}

function assignorsOf(names: readonly AssignorName[]): readonly Assignor[] {
  const list: readonly AssignorName[] = Array.isArray(names) ? names : [];
  const assignors = [...new Set(list)].map((name) => ASSIGNORS.get(name));
  if (assignors.length > 0 && assignors.length === list.length) {
    const known = assignors.filter((each) => each !== undefined);
    if (known.length === assignors.length) return known;
  }
  const allowed = `one or more of ${[...ASSIGNORS.keys()].join(", ")}, each once`;
  const shown = list === names ? `[${list.map(describeValue).join(",")}]` : describeValue(names);
  throw invalid("partitionAssignmentStrategy", shown, allowed);
}

function invalid(field: string, value: string, allowed: string): OttlaError {
  return new OttlaError("INVALID_ARGUMENT", `${field} is ${value}; expected ${allowed}`, {
    field,
  });
}
