/**
 * A1 to A4: brokers decide by the ACLs that they have applied, and acknowledged changes last. The
 * expected decision is computed here from the image, without the product's index or cache.
 */
import type { ItemError } from "../../../src/core/metadata/commands.ts";
import { type AclBinding, type Acls, aclKey } from "../../../src/core/security/acl/binding.ts";
import type { Invariant, RunContext } from "../observers/run-context.ts";

export interface Access {
  readonly node: string;
  readonly principal: string;
  readonly operation: "read" | "write";
  readonly topic: string;
}

/** What a broker had applied at one moment. */
export interface Applied {
  readonly acls: Acls;
  readonly index: number;
}

type Context = Pick<RunContext, "fail" | "nodes"> & {
  imageOf(node: string): Applied | undefined;
};

export const DENIED = "TOPIC_AUTHORIZATION_FAILED";

export function isAllowed(acls: Acls, { principal, operation, topic }: Access): boolean {
  const matching = [...acls.values()].filter(
    (acl) =>
      [principal, "User:*"].includes(acl.principal) &&
      [operation, "all"].includes(acl.operation) &&
      (acl.patternType === "prefixed"
        ? topic.startsWith(acl.resourceName)
        : [topic, "*"].includes(acl.resourceName)),
  );
  return matching.length > 0 && matching.every(({ permission }) => permission === "allow");
}

export class AclInvariants implements Invariant {
  readonly #context: Context;
  /** By node: the last committed ACL change before its process started. */
  readonly #indexAtStart = new Map<string, number>();
  /** By `aclKey`: whether the ACL must exist at the end. */
  readonly #expected = new Map<string, boolean>();
  #changedIndex = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  onMetadata(step: { readonly before: Applied; readonly after: Applied }): void {
    if (step.before.acls !== step.after.acls) this.#changedIndex = step.after.index;
  }

  onProcessStart({ node }: { readonly node: { readonly name: string } }): void {
    this.#indexAtStart.set(node.name, this.#changedIndex);
  }

  /** The answer to a request that arrived when the broker had `applied`. */
  onAnswer(access: Access, applied: Applied, error: ItemError | undefined): void {
    const isDenied = error?.code === DENIED;
    if (error !== undefined && !isDenied) return;
    const detail = describe(access, applied, isDenied ? "denies" : "serves");
    const floor = this.#indexAtStart.get(access.node) ?? 0;
    if (applied.index < floor) {
      const name = "A3 a starting broker decides nothing before it has caught up";
      this.#context.fail(name, `${detail}; the ACLs changed at ${floor}, before it started`);
    } else if (isAllowed(applied.acls, access) === isDenied) {
      this.#context.fail("A1 a broker decides by the ACLs that it has applied", detail);
    }
  }

  /** A fetch that was allowed when it began delivers records. */
  onStillServed(access: Access, applied: Applied): void {
    if (isAllowed(applied.acls, access)) return;
    this.#context.fail("A2 a revoked right ends open reads", describe(access, applied, "serves"));
  }

  /** Undefined while a change of the ACL has no answer. */
  expect(acl: AclBinding, exists: boolean | undefined): void {
    if (exists === undefined) this.#expected.delete(aclKey(acl));
    else this.#expected.set(aclKey(acl), exists);
  }

  atEnd(): void {
    for (const node of this.#context.nodes) {
      const acls = this.#context.imageOf(node)?.acls;
      for (const [key, exists] of this.#expected) {
        if (acls === undefined || acls.has(key) === exists) continue;
        const detail = `${node} ${exists ? "lacks" : "still has"} ${key}`;
        this.#context.fail("A4 an acknowledged ACL change lasts", detail);
      }
    }
  }
}

function describe(access: Access, { index }: Applied, verb: string): string {
  const { node, operation, principal, topic } = access;
  return `${node} ${verb} ${operation} on ${topic} for ${principal} at metadata ${index}`;
}
