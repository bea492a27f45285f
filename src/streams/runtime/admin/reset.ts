/** Deletes an application's offsets and internal topics. */

import { checkOptional } from "../../../client/arguments.ts";
import { arrayOf, string } from "../../../client/shapes.ts";
import { compareText } from "../../../core/base/text.ts";
import { OttlaError, toOttlaError } from "../../../core/model/errors.ts";
import { limitTitle } from "../../../core/model/topic-limits.ts";
import { type Clients, unlessNoGroup } from "../clients.ts";
import { hasNotes } from "../core/commit-notes.ts";
import { ledgerRows } from "../core/ledger-entries.ts";
import { planReset } from "../core/reset-plan.ts";
import { isStart } from "../core/starts.ts";
import { Ledger } from "../state/ledger.ts";
import {
  type ApplicationOptions,
  countInstances,
  stillRunning,
  withClients,
} from "./application.ts";

export interface ResetApplicationOptions extends ApplicationOptions {
  /** Also deletes these topics, which a dry run lists as `unclaimedTopics`. */
  readonly internalTopics?: readonly string[] | undefined;
  /** Succeeds if the application has no group and no topics. Default false. */
  readonly ifExists?: boolean | undefined;
}

export interface ApplicationReset {
  /** The internal topics that the reset deletes. */
  readonly internalTopics: readonly string[];
  /** The other topics whose offsets it deletes. The application reads them from the beginning. */
  readonly inputTopics: readonly string[];
  /** Inputs that the application also writes. They are kept, so empty them before the next start. */
  readonly intermediateTopics: readonly string[];
  /** Kept topics with the name of an internal one, which neither the ledger nor an offset names. */
  readonly unclaimedTopics: readonly string[];
  /** Above 0 only in a dry run. */
  readonly runningInstances: number;
}

/**
 * Makes a stopped application start over: deletes its group and its internal topics. Inputs, outputs
 * and state directories stay. After an interruption, instances refuse to start until another call
 * has finished. Rejects with NON_EMPTY_GROUP while an instance runs, or with GROUP_ID_NOT_FOUND.
 */
export function resetApplication(options: ResetApplicationOptions): Promise<ApplicationReset> {
  const known = { internalTopics: true, ifExists: true } as const;
  return withClients(options, { call: "resetApplication()", known }, (clients, signal) =>
    reset(clients, options, signal),
  );
}

async function reset(
  clients: Clients,
  options: ResetApplicationOptions,
  signal: AbortSignal,
): Promise<ApplicationReset> {
  const { applicationId, dryRun = false, ifExists, internalTopics = [] } = options;
  const named = arrayOf(string)(internalTopics, "internalTopics");
  checkOptional("ifExists", ifExists, "boolean");
  const instances = await countInstances(clients, applicationId, signal);
  if (instances && !dryRun) throw stillRunning(applicationId);
  // An instance that has lost its membership could still commit the offsets that it has sent.
  const offsets = await clients.offsetsAndStarts(applicationId, { requireStable: !dryRun, signal });
  const ledger = new Ledger(clients, applicationId);
  const found = await clients.find(ledger.name, signal);
  if (found !== undefined) await ledger.read(found, signal);
  const topics = (await clients.admin.listTopics({ signal })).map(({ name }) => name);
  const groups = (await clients.admin.listGroups({ signal })).map(({ groupId }) => groupId);
  const recorded = ledger.entries.topics;
  const { owned, unclaimed } = planReset({
    applicationId,
    topics,
    groups,
    offsets,
    recorded,
    named,
  });
  const hasTopics = found !== undefined || owned.length > 0;
  const isKnown = hasTopics || offsets.some((each) => hasNotes(each.metadata) || isStart(each));
  if (!isKnown && !(ifExists && offsets.length === 0)) throw unknown(applicationId, unclaimed);
  if (hasTopics) await checkDeletable(clients, [...owned, ledger.name], signal);
  if (isKnown && !dryRun) {
    if (hasTopics) await deleteAll(clients, { applicationId, ledger, owned }, signal);
    else await clients.admin.deleteGroups([applicationId], { signal }).catch(unlessNoGroup);
  }
  return {
    internalTopics: found === undefined ? owned : [...owned, ledger.name],
    inputTopics: [...new Set(offsets.map(({ topic }) => topic))]
      .filter((name) => !owned.includes(name))
      .sort(compareText),
    intermediateTopics: ledger.entries.intermediateTopics,
    unclaimedTopics: unclaimed,
    runningInstances: instances ?? 0,
  };
}

/** The offsets are deleted first, so a later refusal would leave an application that cannot start. */
async function checkDeletable(
  { admin }: Clients,
  topics: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const limits = await admin.describeTopicLimits({ signal });
  for (const limit of limits) {
    const topic = topics.find((name) => name.startsWith(limit.prefix));
    if (topic === undefined || !limit.deletionProtection) continue;
    const message = `a reset deletes ${topic}, but ${limitTitle(limit)} protects it; nothing was changed. An administrator can lift this with \`ottla limit set --no-deletion-protection\``;
    throw new OttlaError("POLICY_VIOLATION", message);
  }
}

/** An instance either joins before the group's deletion, which then fails, or finds the mark. */
async function deleteAll(
  clients: Clients,
  {
    applicationId,
    ledger,
    owned,
  }: { applicationId: string; ledger: Ledger; owned: readonly string[] },
  signal: AbortSignal,
): Promise<void> {
  const { admin } = clients;
  const { isResetting, topics } = ledger.entries;
  if (topics.length === 0)
    await admin.createTopics([ledger.newTopic()], { ifNotExists: true, signal });
  // The offsets that name these topics are deleted first.
  const added = owned
    .filter((name) => !topics.includes(name))
    .map((name) => ledgerRows.topic(name, { ledgerId: "", topicId: "" }));
  await ledger.write([...added, ledgerRows.reset(true)], signal);
  try {
    await admin.deleteGroups([applicationId], { signal }).catch(unlessNoGroup);
  } catch (thrown) {
    const { code } = toOttlaError(thrown);
    const isUnchanged = code === "NON_EMPTY_GROUP" || code === "GROUP_AUTHORIZATION_FAILED";
    if (isUnchanged) await ledger.write([ledgerRows.reset(isResetting)], signal);
    throw code === "NON_EMPTY_GROUP" ? stillRunning(applicationId) : thrown;
  }
  for (const name of [...owned, ledger.name])
    await admin.deleteTopics([name], { ifExists: true, signal });
}

function unknown(applicationId: string, unclaimed: readonly string[]): OttlaError {
  const hint =
    unclaimed.length === 0
      ? ""
      : `; if any of these topics are its own, name them as internal topics: ${unclaimed.join(", ")}`;
  const message = `no ledger and no committed offset shows a streams application named ${applicationId}${hint}`;
  return new OttlaError("GROUP_ID_NOT_FOUND", message, { field: "applicationId" });
}
