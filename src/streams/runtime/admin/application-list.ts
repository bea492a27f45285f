/** Tells streams applications from other consumer groups. */

import { fewAtOnce } from "../../../client/admin/few-at-once.ts";
import type { GroupDescription, GroupOffset } from "../../../client/admin/group-admin.ts";
import type { GroupListing } from "../../../client/admin/group-listing.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import {
  ASSIGNOR_NAME,
  isApplicationCommit,
  ownTopicsOf,
} from "../../../core/model/streams-marks.ts";
import { unlessNoGroup } from "../clients.ts";
import { hasKeptRecords } from "./kept-log.ts";
import type { ApplicationList, ApplicationListing } from "./operations-types.ts";
import { findTopics, type Operator, patient, whyUnknown } from "./operator.ts";

const MISSING_COORDINATOR_MS = 1_500;

export interface ApplicationGroup {
  /** Undefined if the group does not exist. */
  readonly group: GroupDescription | undefined;
  readonly offsets: readonly GroupOffset[];
}

export async function readGroup(operator: Operator, groupId: string): Promise<ApplicationGroup> {
  const { admin } = operator;
  const [group] = await admin.describeGroups([groupId], patient(operator)).catch(unlessNoGroup);
  if (group?.type !== "classic") return { group: undefined, offsets: [] };
  return {
    group,
    offsets: await admin.listGroupOffsets(groupId, patient(operator)).catch(unlessNoGroup),
  };
}

export function isApplication({
  group,
  offsets,
}: {
  readonly group: GroupDescription | undefined;
  readonly offsets: readonly Pick<GroupOffset, "offset" | "metadata">[];
}): boolean {
  return group?.protocol === ASSIGNOR_NAME || offsets.some(isApplicationCommit);
}

export function hasOwnTopic(applicationId: string, topics: ReadonlyMap<string, unknown>): boolean {
  return ownTopicsOf(applicationId).some((name) => topics.has(name));
}

export function noApplication(applicationId: string): OttlaError {
  const message = `no streams application is named ${applicationId}; \`ottla streams list\` shows those that have run`;
  return new OttlaError("GROUP_ID_NOT_FOUND", message, { field: "applicationId" });
}

export async function list(operator: Operator): Promise<ApplicationList> {
  const { applications, complete } = await listPage(operator, {});
  return { applications, complete };
}

/** `search` is part of the id, in any case. `total` counts the matches on all pages. */
export async function listPage(
  operator: Operator,
  page: { readonly search?: string; readonly offset?: number; readonly limit?: number },
): Promise<ApplicationList & { readonly total: number }> {
  const { limit, offset = 0, search: text } = page;
  const end = limit === undefined ? undefined : offset + limit;
  const found = await operator.admin.searchGroups({
    streams: true,
    text,
    limit: end,
    patienceMs: MISSING_COORDINATOR_MS,
    signal: operator.signal,
  });
  const others = await nonApplications(operator, found.uncheckedIds);
  const groups = found.groups.filter(({ groupId }) => !others.ids.has(groupId));
  const applications = await fewAtOnce(groups.slice(offset, end), (group) =>
    listingOf(operator, group),
  );
  const complete = found.missing.length === 0 && !found.hasHiddenGroups && others.complete;
  return { applications, complete, total: groups.length + found.omittedCount };
}

/** Of the groups that their coordinators could not check: those that are not known to be applications. */
async function nonApplications(
  operator: Operator,
  groupIds: readonly string[],
): Promise<{ readonly ids: ReadonlySet<string>; readonly complete: boolean }> {
  if (groupIds.length === 0) return { ids: new Set(), complete: true };
  const topics = await findTopics(operator, groupIds.flatMap(ownTopicsOf));
  const verdicts = await fewAtOnce(
    groupIds,
    async (id) =>
      hasOwnTopic(id, topics) || (await readGroup(operator, id).then(isApplication, asUnknown)),
  );
  return {
    ids: new Set(groupIds.filter((_, at) => !verdicts[at])),
    complete: !verdicts.includes(null),
  };
}

async function listingOf(
  operator: Operator,
  { groupId: applicationId, membersCount: instances }: GroupListing,
): Promise<ApplicationListing> {
  const hasKept = await hasKeptRecords(operator, applicationId).catch(asUnknown);
  return { applicationId, instances, hasKeptRecords: hasKept };
}

/** Throws any error that comes neither from an outage nor from a missing right. */
function asUnknown(thrown: unknown): null {
  whyUnknown(thrown);
  return null;
}
