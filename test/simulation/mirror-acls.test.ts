/** The origins of ACLs. Each copy is made by a new process. */
import { expect, test } from "vitest";
import { aclCompanion } from "../../src/cli/mirror/acls.ts";
import { ClusterClient } from "../../src/client/cluster/cluster-client.ts";
import type { CopiedTopic } from "../../src/mirror/context.ts";
import { mirror, onTwoSites, type Site } from "../support/mirror-pair.ts";

const AUTHORIZER = {
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
  "super.users": "User:ANONYMOUS",
  "inter.broker.tls": "off",
};

const grant = ({ admin }: Site, user: string) =>
  admin.createAcls([
    { principal: `User:${user}`, operation: "read", resourceType: "topic", resourceName: "orders" },
    { principal: `User:${user}`, operation: "read", resourceType: "group", resourceName: user },
  ]);
const revoke = ({ admin }: Site, user: string) => admin.deleteAcls([{ principal: `User:${user}` }]);
const isMirroring = async ({ admin }: Site) =>
  (await admin.describeMirrors())[0]?.state === "mirroring";

/** Returns the users that have ACLs on the target afterwards. */
async function copy(from: Site, to: Site): Promise<string> {
  const scope = { matches: () => true, hasSchemas: false };
  const copier = aclCompanion(mirror(from, to).context, new ClusterClient(to.options), scope);
  await copier.finish([{ name: "orders" } as CopiedTopic]);
  const users = (await to.admin.describeAcls()).map(({ principal }) => principal.slice(5));
  return [...new Set(users)].sort().join();
}

test("a revocation reaches the standby, also after a switch", () =>
  onTwoSites(async ({ a, b, until }) => {
    await a.admin.createTopics([{ name: "orders", partitions: 1 }]);
    for (const user of ["ann", "bob", "cy"]) await grant(a, user);
    const copier = mirror(a, b).run();
    await until(() => isMirroring(b));
    expect(await copy(a, b)).toBe("ann,bob,cy");
    await revoke(a, "ann");
    expect(await copy(a, b)).toBe("bob,cy");
    await mirror(b, a).demote();
    await mirror(a, b).promote();
    copier.kill();
    await revoke(b, "bob");
    await grant(a, "own");
    mirror(b, a).run();
    await until(() => isMirroring(a));
    expect(await copy(b, a)).toBe("cy,own");
    await revoke(b, "cy");
    expect(await copy(b, a)).toBe("own");
  }, AUTHORIZER));
