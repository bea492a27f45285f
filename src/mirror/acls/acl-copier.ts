/** Copies the ACLs of the mirrored topics, of groups, of transactional ids and of schema subjects. */
import { describedBinding } from "../../api/kafka/handlers/security/acls.ts";
import { count } from "../../core/base/text.ts";
import { checkBinding } from "../../core/metadata/decide/security/acls.ts";
import { ERRORS, OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { type AclBinding, aclKey } from "../../core/security/acl/binding.ts";
import type { Companion, CompanionResult, CopiedTopic, MirrorContext } from "../context.ts";
import { throwIfFailed } from "../source/core/responses.ts";
import type { MirrorSource } from "../source/source.ts";
import { type AclPlan, type AclScope, examples, planAcls } from "./core/plan.ts";

const INTERVAL_MS = 10_000;
/** Time for a new ACL to reach the target's brokers. */
const PROPAGATION_MS = 500;
const ANY = 1;

export interface TargetAcls {
  list(): Promise<readonly AclBinding[]>;
  users(): Promise<readonly string[]>;
  /** Keeps the order, and rejects if one ACL fails. So does `remove`. */
  create(acls: readonly AclBinding[]): Promise<void>;
  remove(acls: readonly AclBinding[]): Promise<void>;
}

export function aclCopier(
  { ports, source, target }: MirrorContext,
  acls: TargetAcls,
  scope: AclScope,
): Companion {
  const created = new Set<string>();
  /** A change that locked the copier out is tried again only after either cluster's ACLs change. */
  let lockedOutBy: string | undefined;
  let latest:
    | { readonly atMs: number; readonly topicsCount: number; readonly result: CompanionResult }
    | undefined;

  async function plan(
    topics: readonly string[],
  ): Promise<AclPlan & { readonly existing: readonly AclBinding[] }> {
    const found = await sourceAcls(source);
    const existing = await acls.list();
    const targetTopics = (await target.listTopics()).map(({ name }) => name);
    const planned = planAcls({
      source: found.acls,
      target: existing,
      created,
      topics,
      targetTopics,
      scope,
    });
    const users = await missingUsers(source, new Set(await acls.users()));
    return { ...planned, existing, warnings: [...found.warnings, ...planned.warnings, ...users] };
  }

  async function isLockedOut(topics: readonly string[]): Promise<boolean> {
    await ports.timers.sleep(PROPAGATION_MS);
    return target.refreshLeaders(topics).then(
      () => false,
      (thrown) => toOttlaError(thrown).code === "TOPIC_AUTHORIZATION_FAILED",
    );
  }

  async function remove(some: readonly AclBinding[]): Promise<void> {
    await acls.remove(some);
    for (const acl of some) created.delete(aclKey(acl));
  }

  async function copy(copied: readonly CopiedTopic[]): Promise<CompanionResult> {
    const topics = copied.map(({ name }) => name);
    const planned = await plan(topics);
    const { create, existing } = planned;
    // A revocation must not wait for a creation that fails, and a deny stays until its replacement exists.
    await remove(planned.remove.filter(({ permission }) => permission === "allow"));
    if (create.length > 0) {
      const change = [create, existing].map((some) => some.map(aclKey).sort()).join("\n");
      if (change === lockedOutBy) throw lockedOut();
      // A request that times out may still take effect.
      for (const acl of create) created.add(aclKey(acl));
      await acls.create(create);
      if (await isLockedOut(topics)) {
        await remove(create.toReversed());
        lockedOutBy = change;
        throw lockedOut();
      }
    }
    await remove(planned.remove.filter(({ permission }) => permission === "deny"));
    return { count: planned.count, warnings: planned.warnings };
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
): Promise<{ acls: AclBinding[]; warnings: string[] }> {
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
  const acls: AclBinding[] = [];
  const warnings = new Set<string>();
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
        acls.push(acl);
        if (!acl.principal.startsWith("User:")) {
          warnings.add(
            `the ACLs of ${acl.principal} have no effect on the target, where every principal is a User`,
          );
        }
      } catch (thrown) {
        warnings.add(
          `an ACL of ${entry.principal} on ${resourceName} cannot be copied: ${toOttlaError(thrown).message}`,
        );
      }
    }
  }
  return { acls, warnings: [...warnings] };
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
