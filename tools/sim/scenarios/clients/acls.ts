/** ACLs change while reads are open, and while a broker is down. */

import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import {
  ACL_PROPERTIES,
  AclUsers,
  type Outcome,
  topicAcl,
} from "../../clients/programs/acl-users.ts";
import { DENIED } from "../../invariants/a-acls.ts";
import { DEDICATED_CONTROLLER, type Script, scenario, TOPIC } from "../script/script.ts";

const ALICE = "User:alice";
const RIGHTS = topicAcl(ALICE, "all", TOPIC);
const SHAPE = { ...DEDICATED_CONTROLLER, properties: ACL_PROPERTIES };
const [CONTROLLER, A] = [1, 2];

async function answer(script: Script, outcome: Outcome): Promise<string> {
  await script.until("a request is answered", () => outcome.state !== "waiting", 3_000);
  return outcome.state;
}

async function setRights(
  script: Script,
  users: AclUsers,
  how: "create" | "delete",
  acl = RIGHTS,
): Promise<void> {
  users.invariants.expect(acl, undefined);
  const changed = users.change(script.broker(CONTROLLER), how, [acl]);
  script.expectEqual("the change is acknowledged", await answer(script, changed), "served");
  users.invariants.expect(acl, how === "create");
  await script.wait(500);
}

const revokedRight = scenario(
  "revoked-right",
  "a revoked right ends the open stream and the waiting fetch, and refuses the next produce",
  SHAPE,
  async (script) => {
    const users = new AclUsers(script.cluster, TOPIC);
    const leader = script.broker(A);
    await setRights(script, users, "create");
    const stream = users.read(leader, ALICE, "stream", 0);
    const fetch = users.read(leader, ALICE, "fetch", 60_000);
    script.expectEqual(
      "Alice writes",
      await answer(script, users.produce(leader, ALICE)),
      "served",
    );
    await script.until("her stream has the record", () => stream.batchesCount === 1);
    await setRights(script, users, "delete");
    await script.produce("secret");
    for (const outcome of [users.produce(leader, ALICE), stream, fetch]) {
      script.expectEqual("she is denied", await answer(script, outcome), DENIED);
    }
    script.expectEqual("she got nothing more", [stream.batchesCount, fetch.batchesCount], [1, 0]);
  },
);

const staleAclsAtStart = scenario(
  "stale-acls-at-start",
  "a broker that restarts with old ACLs decides nothing until it has the current ones",
  { ...SHAPE, snapshotBytes: 1 },
  async (script) => {
    const users = new AclUsers(script.cluster, TOPIC);
    const broker = script.broker(A);
    script.kill(A);
    await setRights(script, users, "create");
    script.cut([A], [CONTROLLER]);
    script.start(A);
    await script.until("it runs without the controller", () => broker.running !== undefined);
    const early = await answer(script, users.produce(broker, ALICE));
    script.expectEqual("the error is retriable", early, "LEADER_NOT_AVAILABLE");
    script.join([A], [CONTROLLER]);
    await script.untilAtRest();
    script.losePower(1, 2, 3, 4);
    script.start(1, 2, 3, 4);
    await script.untilAtRest();
    const late = await answer(script, users.produce(script.broker(script.leader), ALICE));
    script.expectEqual("her right has survived", late, "served");
  },
);

const twoTokens = scenario(
  "two-tokens",
  "each token of one user has the rights of its own groups",
  SHAPE,
  async (script) => {
    await setRights(
      script,
      new AclUsers(script.cluster, TOPIC),
      "create",
      topicAcl("Group:shop", "write", TOPIC),
    );
    const alice = { ...anonymousCaller("PLAINTEXT", "10.0.0.1"), principal: ALICE };
    const allowed = [["shop"], [], ["other"]].map((groups) =>
      script
        .broker(A)
        .running?.as?.({ ...alice, groups })
        .allows("write", "topic", TOPIC),
    );
    script.expectEqual("only the member may write", allowed, [true, false, false]);
  },
);

export const ACL_SCENARIOS = [revokedRight, twoTokens, staleAclsAtStart];
