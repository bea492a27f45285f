/** What the operations on a stopped application share. */

import { checkOptional } from "../../../client/arguments.ts";
import { checkOptions, type KnownKeys } from "../../../client/check-options.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { Clients, unlessNoGroup } from "../clients.ts";
import { hasNotes } from "../core/commit-notes.ts";
import {
  type Committed,
  checkNoReset,
  type History,
  isBehindMirror,
  knownInputs,
} from "../core/continuity.ts";
import { CONNECTION_KEYS, type ConnectionOptions, checkApplicationId } from "../options.ts";
import type { Ledger } from "../state/ledger.ts";

export interface ApplicationOptions extends ConnectionOptions {
  /** The `applicationId` of `Streams`. */
  readonly applicationId: string;
  /** Returns the result without changing anything. Default false. */
  readonly dryRun?: boolean | undefined;
  /** Stops the operation. Another call finishes it. */
  readonly signal?: AbortSignal | undefined;
}

const KEYS: KnownKeys<ApplicationOptions> = {
  ...CONNECTION_KEYS,
  applicationId: true,
  dryRun: true,
  signal: true,
};

export async function withClients<Result>(
  options: ApplicationOptions,
  { call, known }: { readonly call: string; readonly known: Readonly<Record<string, true>> },
  use: (clients: Clients, signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const all = { ...KEYS, ...known };
  checkOptions(options, { call, scope: "admin", known: all });
  // Other calls only warn of an unknown option, but a misspelled `dryRun` would delete data.
  const field = Object.keys(options).find((key) => !(key in all));
  if (field !== undefined)
    throw new OttlaError("INVALID_ARGUMENT", `${call} has no option ${field}`, { field });
  checkApplicationId(options.applicationId);
  checkOptional("dryRun", options.dryRun, "boolean");
  const clients = new Clients(options);
  try {
    return await use(clients, options.signal ?? new AbortController().signal);
  } finally {
    await clients.close();
  }
}

/** Undefined if the application has no group. */
export async function countInstances(
  { admin }: Clients,
  applicationId: string,
  signal: AbortSignal,
): Promise<number | undefined> {
  const [group] = await admin.describeGroups([applicationId], { signal }).catch(unlessNoGroup);
  return group?.members.length;
}

export function stillRunning(applicationId: string): OttlaError {
  const message = `${applicationId} is running; stop all its instances first, and after a crash wait for their sessionTimeoutMs`;
  return new OttlaError("NON_EMPTY_GROUP", message, { field: "applicationId" });
}

/** Adds what tells a failover's loss from an operator's change. It asks the cluster only if that matters. */
export async function withFailovers(
  clients: Clients,
  known: History,
  offsets: readonly Committed[],
  signal: AbortSignal,
): Promise<History> {
  const noted = offsets.filter(({ metadata }) => hasNotes(metadata));
  const history = { ...known, committedTopics: new Set(noted.map(({ topic }) => topic)) };
  if (!knownInputs(history, offsets).some((input) => isBehindMirror(history, input)))
    return history;
  return { ...history, failovers: await clients.failovers(signal) };
}

/** Rejects during a reset. */
export async function readHistory(
  clients: Clients,
  applicationId: string,
  ledger: Ledger,
  signal: AbortSignal,
): Promise<History> {
  const topics = await clients.admin.listTopics({ signal });
  const found = topics.find(({ name }) => name === ledger.name);
  if (found !== undefined) await ledger.read(found, signal);
  const history = {
    applicationId,
    entries: ledger.entries,
    ids: new Map(topics.map(({ id, name }) => [name, id])),
  };
  checkNoReset(history);
  return history;
}
