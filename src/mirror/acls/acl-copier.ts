/** Copies the ACLs of the mirrored topics, of groups, of transactional ids and of schema subjects. */

import { describedBinding } from "../../api/kafka/handlers/security/acls.ts";
import { count } from "../../core/base/text.ts";
import { checkBinding } from "../../core/metadata/decide/security/acls.ts";
import { type DescribedMirror, isMirror } from "../../core/metadata/mirrors.ts";
import { ERRORS, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import {
  MONITOR_TOPIC,
  OFFSETS_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from "../../core/model/internal-topics.ts";
import {
  type AclBinding,
  aclKey,
  type StoredAcl,
  withOrigin,
} from "../../core/security/acl/binding.ts";
import type { Companion, CompanionResult, CopiedTopic, MirrorContext } from "../context.ts";
import { SHARED_TOPICS } from "../core/options.ts";
import { throwIfFailed } from "../source/core/responses.ts";
import type { MirrorSource } from "../source/source.ts";
import type { Moved } from "./core/moved.ts";
import { type AclPlan, type AclScope, examples, planAcls } from "./core/plan.ts";

const INTERVAL_MS = 10_000;
/** Time for a new ACL to reach the target's brokers. */
const PROPAGATION_MS = 500;
const ANY = 1;
/** These are writable without any application. */
const SYSTEM_TOPICS = new Set([
  MONITOR_TOPIC,
  OFFSETS_TOPIC,
  TRANSACTION_STATE_TOPIC,
  ...SHARED_TOPICS.keys(),
]);

export interface TargetAcls {
  list(): Promise<readonly StoredAcl[]>;
  /** The groups that consume these mirrors or writable topics on the target. */
  consumers(
    mirrors: readonly DescribedMirror[],
    writable: readonly string[],
  ): Promise<Moved["groups"]>;
  users(): Promise<readonly string[]>;
  /** Keeps the order, and rejects if one ACL fails. So does `remove`. */
  create(acls: readonly AclBinding[], origin?: string): Promise<void>;
  remove(acls: readonly AclBinding[]): Promise<void>;
}

export function aclCopier(
  { ports, source, target }: MirrorContext,
  acls: TargetAcls,
  scope: AclScope,
): Companion {
  /** A change that locked the copier out is tried again only after either cluster's ACLs change. */
  let lockedOutBy: string | undefined;
  let latest:
    | { readonly atMs: number; readonly topicsCount: number; readonly result: CompanionResult }
    | undefined;

  async function plan(topics: readonly string[]) {
    const { clusterId: sourceClusterId } = await source.describe([]);
    const found = await sourceAcls(source);
    // The target is read later, so that it shows every move that came before the source's changes.
    const { mirrors } = await target.ask("describe-mirrors", {});
    const existing = await acls.list();
    const targetTopics = (await target.listTopics()).map(({ name }) => name);
    const followed = mirrors.filter(
      (one) => isMirror(one) && one.source?.clusterId === sourceClusterId,
    );
    const isReversed = followed.some(
      ({ name, wasDemoted }) => wasDemoted && !SYSTEM_TOPICS.has(name),
    );
    const states = new Map(mirrors.map(({ name, state }) => [name, state]));
    // After a demotion of some topics, applications still use the others.
    const writable = targetTopics
      .filter((name) => !SYSTEM_TOPICS.has(name))
      .filter((name) => (states.has(name) ? states.get(name) === "promoted" : isReversed));
    const others = new Set([...SYSTEM_TOPICS, ...states.keys(), ...topics]);
    const own = targetTopics.filter((name) => !others.has(name));
    const state = {
      source: found.acls,
      sourceClusterId,
      target: existing,
      isReversed,
      topics,
      targetTopics,
      scope,
    };
    const planWith = (groups: Moved["groups"]): AclPlan =>
      planAcls({ moved: { topics: writable, own, groups }, ...state });
    let planned = planWith(new Map());
    // Reading every group is slow, and matters only if a right would be lost.
    if (
      planned.remove.length + planned.undecided.length > 0 ||
      planned.create[0]?.permission === "deny"
    )
      planned = planWith(await acls.consumers(followed, [...writable, ...own]));
    const users = await missingUsers(source, new Set(await acls.users()));
    return {
      ...planned,
      existing,
      sourceClusterId,
      uncopied: [...found.uncopied, ...planned.undecided],
      warnings: [...found.warnings, ...planned.warnings, ...users],
    };
  }

  async function isLockedOut(topics: readonly string[]): Promise<boolean> {
    await ports.timers.sleep(PROPAGATION_MS);
    return target.refreshLeaders(topics).then(
      () => false,
      (thrown) => toOttlaError(thrown).code === "TOPIC_AUTHORIZATION_FAILED",
    );
  }

  async function copy(copied: readonly CopiedTopic[]): Promise<CompanionResult> {
    const topics = copied.map(({ name }) => name);
    const planned = await plan(topics);
    const { create, existing, sourceClusterId } = planned;
    await acls.create(planned.keep);
    await acls.create(planned.adopt, sourceClusterId);
    // A revocation must not wait for a creation that fails, and a deny stays until its replacement exists.
    await acls.remove(planned.remove.filter(({ permission }) => permission === "allow"));
    if (create.length > 0) {
      const change = [create, existing].map((some) => some.map(aclKey).sort()).join("\n");
      if (change === lockedOutBy) throw lockedOut();
      await acls.create(create, sourceClusterId);
      if (await isLockedOut(topics)) {
        await acls.remove(create.toReversed());
        lockedOutBy = change;
        throw lockedOut();
      }
    }
    await acls.remove(planned.remove.filter(({ permission }) => permission === "deny"));
    return { count: planned.count, warnings: planned.warnings, uncopied: planned.uncopied };
  }

  return {
    noun: "ACL",
    check: plan,
    finish: copy,
    async follow(current) {
      const [topics, atMs] = [current(), ports.clock.monotonicMs()];
      if (latest?.topicsCount !== topics.length || atMs - latest.atMs >= INTERVAL_MS) {
        latest = { atMs, topicsCount: topics.length, result: await copy(topics) };
      }
      return latest.result;
    },
  };
}

function lockedOut(): OttlaError {
  const message =
    "the source's new ACLs are not copied, because they would deny the copier Describe on a mirrored topic of the target; run the copier as a super user, or as a user that keeps this right";
  return new OttlaError("TOPIC_AUTHORIZATION_FAILED", message);
}

async function sourceAcls(
  source: MirrorSource,
): Promise<{ acls: StoredAcl[]; warnings: string[]; uncopied: string[] }> {
  const { errorCode, resources } = await source.ask("any", "DescribeAcls", () => ({
    resourceTypeFilter: ANY,
    resourceNameFilter: null,
    patternTypeFilter: ANY,
    principalFilter: null,
    hostFilter: null,
    operation: ANY,
    permissionType: ANY,
    includeSubjects: true,
  }));
  if (errorCode === ERRORS.SECURITY_DISABLED.kafka) {
    throw new OttlaError("SECURITY_DISABLED", "the source has no authorizer; leave out --acls");
  }
  throwIfFailed(errorCode, "list its ACLs", "Describe on the cluster");
  const acls: StoredAcl[] = [];
  const warnings = new Set<string>();
  const uncopied = new Set<string>();
  for (const { acls: entries, patternType, resourceName, resourceType } of resources) {
    for (const entry of entries) {
      try {
        const acl = describedBinding({
          ...entry,
          resourceName,
          resourceType,
          resourcePatternType: patternType,
        });
        checkBinding(acl);
        acls.push(withOrigin(acl, entry.origin ?? undefined));
        if (!acl.principal.startsWith("User:")) {
          warnings.add(
            `the ACLs of ${acl.principal} have no effect on the target, where every principal is a User`,
          );
        }
      } catch (thrown) {
        uncopied.add(
          `an ACL of ${entry.principal} on ${resourceName} cannot be copied: ${toOttlaError(thrown).message}`,
        );
      }
    }
  }
  return { acls, warnings: [...warnings, ...uncopied], uncopied: [...uncopied] };
}

async function missingUsers(source: MirrorSource, known: ReadonlySet<string>): Promise<string[]> {
  const response = await source
    .ask("any", "DescribeUserScramCredentials", () => ({ users: null }))
    .catch((thrown) => {
      if (toOttlaError(thrown).code !== "UNSUPPORTED_VERSION") throw thrown;
    });
  if (response?.errorCode !== 0)
    return ["the source does not list its users; create them on the target"];
  const missing = response.results.map(({ user }) => user).filter((user) => !known.has(user));
  if (missing.length === 0) return [];
  return [
    `passwords cannot be copied, so create ${count(missing.length, "SCRAM user")} on the target: ${examples(missing)}`,
  ];
}
