/** How the operations on a running application reach the cluster, from the SDK and from the HTTP API alike. */
import type { Admin } from "../../../client/admin/admin.ts";
import type { CallOptions, TopicDescription } from "../../../client/admin/types.ts";
import type { RawRecord } from "../../../client/consumer/core/messages.ts";
import type { ClientEnvironment } from "../../../client/environment.ts";
import type { ClientOptions } from "../../../client/options.ts";
import { toOttlaError } from "../../../core/model/errors.ts";
import { LEDGER_SUFFIX } from "../core/ledger-entries.ts";

/** Longer than a failover. Operators look at an application during an outage, and should not wait for long. */
const PATIENCE_MS = 8_000;

export interface TopicRange {
  readonly topic: TopicDescription;
  readonly partition: number;
  readonly from: number;
  /** Exclusive. */
  readonly to: number;
}

export interface Operator extends Pick<ClientEnvironment, "clock" | "timers"> {
  readonly admin: Admin;
  /** For further clients with the same rights. */
  readonly options: ClientOptions;
  readonly signal: AbortSignal;
  /** The committed records that the log still has. Rejects if its leader is silent. */
  read(range: TopicRange): AsyncIterable<readonly RawRecord[]>;
  /** False if a request is known to be refused. Brokers audit each refusal, and pages refresh often. */
  allows(
    operation: "describe" | "describe-configs" | "read",
    type: "topic" | "group",
    name: string,
  ): boolean;
}

export function patient({
  options,
  signal,
}: Pick<Operator, "options" | "signal">): CallOptions & { readonly timeoutMs: number } {
  return { timeoutMs: Math.min(PATIENCE_MS, options.requestTimeoutMs ?? PATIENCE_MS), signal };
}

/** Undefined if the topic does not exist. */
export async function findTopic(
  operator: Operator,
  name: string,
): Promise<TopicDescription | undefined> {
  try {
    return (await operator.admin.describeTopics([name], patient(operator)))[0];
  } catch (thrown) {
    if (toOttlaError(thrown).code === "UNKNOWN_TOPIC_OR_PARTITION") return undefined;
    throw thrown;
  }
}

/** By name, those that exist and that the caller may describe. A hidden one is not audited as a denial. */
export async function findTopics(
  { admin, signal }: Operator,
  topics: readonly string[],
): Promise<ReadonlyMap<string, TopicDescription>> {
  return new Map((await admin.listTopics({ topics, signal })).map((each) => [each.name, each]));
}

/** The first and the last stable offset. */
export async function rangeOf(
  operator: Operator,
  topic: TopicDescription,
  partition = 0,
): Promise<TopicRange> {
  const call = { ...patient(operator), isolationLevel: "read_committed" } as const;
  const [from = 0, to = 0] = await Promise.all(
    (["beginning", "end"] as const).map(async (offset) => {
      const query = { topic: topic.name, partition, offset };
      return (await operator.admin.listOffsets([query], call))[0]?.offset;
    }),
  );
  return { topic, partition, from, to };
}

export type LedgerRows = ReadonlyMap<string, Uint8Array | null>;

export async function readLedger(
  operator: Operator,
  applicationId: string,
  partition = 0,
): Promise<LedgerRows> {
  const rows = new Map<string, Uint8Array | null>();
  const ledger = await findTopic(operator, applicationId + LEDGER_SUFFIX);
  if (ledger === undefined) return rows;
  for await (const records of operator.read(await rangeOf(operator, ledger, partition)))
    for (const { key, value } of records) rows.set(String(key), value);
  return rows;
}

/** `retentionMs` is how long the topic keeps a record, from its timestamp on. Null if time deletes none. */
export async function cleanupOf(
  operator: Operator,
  name: string,
): Promise<{ readonly isCompacted: boolean; readonly retentionMs: number | null }> {
  const [config] = await operator.admin.describeConfigs(
    [{ type: "topic", name }],
    patient(operator),
  );
  const setting = (key: string) => config?.entries.find((entry) => entry.key === key)?.value;
  const retentionMs = Number(setting("retention.ms"));
  const policy = setting("cleanup.policy") ?? "";
  return {
    isCompacted: policy.includes("compact"),
    retentionMs: retentionMs >= 0 && policy !== "compact" ? retentionMs : null,
  };
}

/** Why a figure is unknown. Throws unless that is an outage or a missing right. */
export function whyUnknown(thrown: unknown): string {
  const { code, message, retriable } = toOttlaError(thrown);
  if (retriable || code.endsWith("_AUTHORIZATION_FAILED")) return message;
  throw thrown;
}
