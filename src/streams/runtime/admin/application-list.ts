/** Tells streams applications from other consumer groups. */
import type { GroupDescription, GroupOffset } from "../../../client/admin/group-admin.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { keptTopicOf } from "../../core/kept-records.ts";
import { unlessNoGroup } from "../clients.ts";
import { hasNotes } from "../core/commit-notes.ts";
import { LEDGER_SUFFIX } from "../core/ledger-entries.ts";
import { isStart } from "../core/starts.ts";
import { ASSIGNOR_NAME } from "../core/task-assignor.ts";
import { hasKeptRecords } from "./kept-log.ts";
import type { ApplicationList, ApplicationListing } from "./operations-types.ts";
import { type Operator, patient, whyUnknown } from "./operator.ts";

const AT_ONCE_COUNT = 20;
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
  return (
    group?.protocol === ASSIGNOR_NAME ||
    offsets.some((each) => hasNotes(each.metadata) || isStart(each))
  );
}

/** An operator may have deleted the group or moved its offsets, so the application's topics count too. */
export function hasOwnTopic(applicationId: string, topics: ReadonlyMap<string, unknown>): boolean {
  return topics.has(applicationId + LEDGER_SUFFIX) || topics.has(keptTopicOf(applicationId));
}

export function noApplication(applicationId: string): OttlaError {
  const message = `no streams application is named ${applicationId}; \`ottla streams list\` shows those that have run`;
  return new OttlaError("GROUP_ID_NOT_FOUND", message, { field: "applicationId" });
}

export async function list(operator: Operator): Promise<ApplicationList> {
  const { admin, signal } = operator;
  const topics = new Map((await admin.listTopics({ signal })).map((each) => [each.name, each]));
  const { groups, missing } = await admin.listReachableGroups({
    patienceMs: MISSING_COORDINATOR_MS,
    signal,
  });
  let complete = missing.length === 0;
  const listingOf = async (
    applicationId: string,
    instances: number,
  ): Promise<ApplicationListing[]> => {
    try {
      if (
        !hasOwnTopic(applicationId, topics) &&
        !isApplication(await readGroup(operator, applicationId))
      )
        return [];
    } catch (thrown) {
      whyUnknown(thrown);
      complete = false;
      return [];
    }
    const hasKept = await hasKeptRecords(operator, applicationId).catch((thrown: unknown) => {
      whyUnknown(thrown);
      return null;
    });
    return [{ applicationId, instances, hasKeptRecords: hasKept }];
  };
  const classic = groups.filter(({ type }) => type === "classic");
  const applications: ApplicationListing[] = [];
  for (let at = 0; at < classic.length; at += AT_ONCE_COUNT) {
    const some = classic.slice(at, at + AT_ONCE_COUNT);
    const found = await Promise.all(some.map((each) => listingOf(each.groupId, each.membersCount)));
    applications.push(...found.flat());
  }
  return { applications, complete };
}
