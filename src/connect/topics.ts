/** What every connector does with topics: check its rights, create them, and read one to its end. */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type AclQuestion,
  Consumer,
  type NewTopic,
  type RawRecord,
  type TopicDescription,
} from "../client/index.ts";
import { connectorId, connectorTopic } from "../core/model/connectors.ts";
import { LIMITS } from "../core/model/limits.ts";
import { type Context, type Finding, problem } from "./connector.ts";

/** The most that a topic can take in one batch. */
export const BATCH_BYTES_MAX: number = LIMITS.batchBytes;
/** Leaves room for the batch's header. */
export const RECORD_BYTES_MAX: number = BATCH_BYTES_MAX - 1_024;

export type Right = readonly [AclQuestion["operation"], AclQuestion["resourceType"], string];

/** Checks `rights`, and those that every connector needs: its group and its status topic. */
export async function checkRights(
  { admin }: Context,
  name: string,
  rights: readonly Right[],
): Promise<Finding[]> {
  const { aclsEnforced, host, isSuperUser, principal } = await admin.whoAmI();
  if (!aclsEnforced || isSuperUser) return [];
  const all: Right[] = [
    ["read", "group", connectorId(name)],
    ["write", "topic", connectorTopic(name, "status")],
    ...rights,
  ];
  // A topic that the connector writes is one that it creates.
  const written = all.filter(([operation, type]) => operation === "write" && type === "topic");
  const existing = await admin.listTopics({ topics: written.map(([, , topic]) => topic) });
  for (const [, , topic] of written) {
    if (!existing.some((each) => each.name === topic)) all.push(["create", "topic", topic]);
  }
  const findings: Finding[] = [];
  for (const [operation, resourceType, resourceName] of all) {
    const question = { principal, host, operation, resourceType, resourceName };
    if ((await admin.explainAcl(question)).allowed) continue;
    findings.push(
      problem(`${principal} lacks the right to ${operation} on ${resourceType} ${resourceName}`),
    );
  }
  return findings;
}

/** The topic's id, and a number that rises with each rewind and each unclean election, after which offsets are used again. */
export function originOf({ id, partitions, rewindEpoch = 0 }: TopicDescription): string {
  return `${id}.${partitions.reduce((sum, { lossEpoch = -1 }) => sum + lossEpoch + 1, rewindEpoch)}`;
}

/** Creates those that are missing, so existing topics need no right to create them. */
export async function ensureTopics(
  { admin }: Pick<Context, "admin">,
  topics: readonly NewTopic[],
): Promise<Map<string, TopicDescription>> {
  const names = topics.map(({ name }) => name);
  let found = await admin.listTopics({ topics: names });
  const missing = topics.filter(({ name }) => !found.some((each) => each.name === name));
  if (missing.length > 0) {
    await admin.createTopics(missing, { ifNotExists: true });
    found = await admin.describeTopics(names);
  }
  return new Map(found.map((topic) => [topic.name, topic]));
}

/**
 * Visits every committed record that the topic has now, in order within each partition. It waits for
 * the transactions that are open, because one that has committed may still lack its markers.
 */
export async function readTopic(
  { admin, client, signal }: Pick<Context, "admin" | "client" | "signal">,
  name: string,
  visit: (records: readonly RawRecord[]) => void,
): Promise<void> {
  const [topic] = await admin.describeTopics([name]);
  const partitions = topic!.partitions.map(({ partition }) => ({ topic: name, partition }));
  const ends = await admin.listOffsets(
    partitions.map((each) => ({ ...each, offset: "end" })),
    { isolationLevel: "read_uncommitted" },
  );
  const unread = ends.filter(({ offset }) => offset > 0);
  if (unread.length === 0) return;
  await using consumer = new Consumer({ ...client, prefetchBytes: 8 * 2 ** 20 });
  await consumer.assign(partitions.map((each) => ({ ...each, offset: "beginning" })));
  const running = consumer.run({
    eachBatch: ({ messages }) => visit(messages),
    retry: { attempts: 1 },
  });
  let failure: { readonly thrown: unknown } | undefined;
  running.catch((thrown: unknown) => {
    failure = { thrown };
  });
  // The last offsets may be markers, for which no message arrives.
  while (unread.some((end) => (consumer.position(end) ?? 0) < end.offset)) {
    await sleep(5, undefined, { signal });
    if (failure !== undefined) throw failure.thrown;
  }
  await consumer.close();
  await running;
}
