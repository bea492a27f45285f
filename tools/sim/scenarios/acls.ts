/** ACLs change while reads are open, and while a broker is down. */
import { ACL_PROPERTIES, AclUsers, type Outcome, topicAcl } from "../clients/acl-users.ts";
import { DENIED } from "../invariants/a-acls.ts";
import { CONTROLLER_ASIDE, type Story, scenario, TOPIC } from "./story.ts";

const ALICE = "User:alice";
const RIGHTS = topicAcl(ALICE, "all", TOPIC);
const SHAPE = { ...CONTROLLER_ASIDE, properties: ACL_PROPERTIES };
const [CONTROLLER, A] = [1, 2];

async function answer(story: Story, outcome: Outcome): Promise<string> {
  await story.until("a request is answered", () => outcome.state !== "waiting", 3_000);
  return outcome.state;
}

async function setRights(story: Story, users: AclUsers, how: "create" | "delete"): Promise<void> {
  users.invariants.expect(RIGHTS, undefined);
  const changed = users.change(story.broker(CONTROLLER), how, [RIGHTS]);
  story.expectEqual("the change is acknowledged", await answer(story, changed), "served");
  users.invariants.expect(RIGHTS, how === "create");
  await story.wait(500);
}

const revokedRight = scenario(
  "revoked-right",
  "a revoked right ends the open stream and the waiting fetch, and refuses the next produce",
  SHAPE,
  async (story) => {
    const users = new AclUsers(story.cluster, TOPIC);
    const leader = story.broker(A);
    await setRights(story, users, "create");
    const stream = users.read(leader, ALICE, "stream", 0);
    const fetch = users.read(leader, ALICE, "fetch", 60_000);
    story.expectEqual("Alice writes", await answer(story, users.produce(leader, ALICE)), "served");
    await story.until("her stream has the record", () => stream.batchesCount === 1);
    await setRights(story, users, "delete");
    await story.produce("secret");
    for (const outcome of [users.produce(leader, ALICE), stream, fetch]) {
      story.expectEqual("she is denied", await answer(story, outcome), DENIED);
    }
    story.expectEqual("she got nothing more", [stream.batchesCount, fetch.batchesCount], [1, 0]);
  },
);

const staleAclsAtStart = scenario(
  "stale-acls-at-start",
  "a broker that restarts with old ACLs decides nothing until it has the current ones",
  { ...SHAPE, snapshotBytes: 1 },
  async (story) => {
    const users = new AclUsers(story.cluster, TOPIC);
    const broker = story.broker(A);
    story.kill(A);
    await setRights(story, users, "create");
    story.cut([A], [CONTROLLER]);
    story.start(A);
    await story.until("it runs without the controller", () => broker.running !== undefined);
    const early = await answer(story, users.produce(broker, ALICE));
    story.expectEqual("the error is retriable", early, "LEADER_NOT_AVAILABLE");
    story.join([A], [CONTROLLER]);
    await story.untilAtRest();
    story.losePower(1, 2, 3, 4);
    story.start(1, 2, 3, 4);
    await story.untilAtRest();
    const late = await answer(story, users.produce(story.broker(story.leader), ALICE));
    story.expectEqual("her right has survived", late, "served");
  },
);

export const ACL_SCENARIOS = [revokedRight, staleAclsAtStart];
