/** Mutants of ACL enforcement. */
import type { Mutant } from "./mutant.ts";

export const ACL_MUTANTS: readonly Mutant[] = [
  {
    name: "decisions-outlive-their-acls",
    file: "src/server/access/guard/authorizer.ts",
    find: "    this.#decisions.clear();\n",
    replace: "",
    scenario: "revoked-right",
    seeds: "cluster",
  },
  {
    name: "tokens-share-decisions",
    file: "src/server/access/guard/authorizer.ts",
    find: "identityKey(requester)",
    replace: "principal",
    scenario: "two-tokens",
    seeds: "cluster",
  },
  {
    name: "stream-outlives-its-right",
    file: "src/server/access/guard/rules/records.ts",
    find: "rights.onChanged(() => stream.revoke(refusalOf));",
    replace: "rights.onChanged(() => {});",
    scenario: "revoked-right",
    seeds: "cluster",
  },
  {
    name: "starting-broker-trusts-old-acls",
    file: "src/server/access/guard/rights.ts",
    find: "if (!authorizer.metadata.isCurrent()) {",
    replace: "if (false) {",
    scenario: "stale-acls-at-start",
    seeds: "cluster",
  },
];
