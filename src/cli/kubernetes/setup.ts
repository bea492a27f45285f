/** Creates the users and topics in the chart's values, and rebalances. It never deletes anything. */
import type { Admin, NewAcl, NewTopic } from "../../client/index.ts";
import { OttlaError, toOttlaError } from "../../core/model/errors.ts";
import { formatJob, isMoving } from "../reassign/wording.ts";
import { readSecretFile } from "../secret-input.ts";
import type { Log } from "./api.ts";
import { waitFor } from "./wait.ts";

export interface SetupSpec {
  /** Placement needs brokers 1 to this number to be live. */
  readonly brokers: number;
  readonly users: readonly {
    readonly name: string;
    readonly passwordFile: string;
    readonly acls: readonly Omit<NewAcl, "principal">[];
  }[];
  readonly topics: readonly NewTopic[];
  readonly rebalance?: { readonly throttleBytesPerSecond: number };
}

const BROKERS_MS = 900_000;
/** A longer rebalance continues in the controller, so that it does not time out the upgrade. */
const FOLLOW_MS = 120_000;

export async function setUp(admin: Admin, spec: SetupSpec, log: Log): Promise<void> {
  await waitFor(`${spec.brokers} live brokers`, BROKERS_MS, async () => {
    const cluster = await admin.describeCluster().catch((thrown: unknown) => {
      const error = toOttlaError(thrown);
      if (error.code.endsWith("AUTHENTICATION_FAILED")) throw error;
      log(error.message);
    });
    const live = cluster?.brokers.filter(
      ({ fenced, id, inControlledShutdown }) =>
        id <= spec.brokers && !fenced && !inControlledShutdown,
    );
    return live?.length === spec.brokers || undefined;
  });
  for (const user of spec.users) {
    await setUpUser(admin, user);
    log(`user ${user.name} is set up`);
  }
  for (const topic of spec.topics) {
    await setUpTopic(admin, topic);
    log(`topic ${topic.name} is set up`);
  }
  if (spec.rebalance) await rebalance(admin, spec.rebalance.throttleBytesPerSecond, log);
}

async function setUpUser(admin: Admin, user: SetupSpec["users"][number]): Promise<void> {
  const { acls, name } = user;
  const password = await readSecretFile(user.passwordFile, "password");
  const exists = (await admin.listUsers()).some((each) => each.name === name);
  await (exists ? admin.alterUser(name, password) : admin.createUser(name, password));
  if (acls.length === 0) return;
  await admin.createAcls(acls.map((acl) => ({ ...acl, principal: `User:${name}` })));
}

async function setUpTopic(admin: Admin, topic: NewTopic): Promise<void> {
  const { configs = {}, name, partitions = 0 } = topic;
  await admin.createTopics([topic], { ifNotExists: true });
  const [described] = await admin.describeTopics([name]);
  if (partitions > (described?.partitions.length ?? 0)) {
    await admin.createPartitions({ topic: name, partitions });
  }
  const changes = Object.entries(configs).map(
    ([key, value]) => ({ key, operation: "set", value }) as const,
  );
  if (changes.length > 0) await admin.alterConfigs([{ type: "topic", name, changes }]);
}

async function rebalance(admin: Admin, throttleBytesPerSecond: number, log: Log): Promise<void> {
  const before = await admin.describeReassignment();
  if (before?.kind !== "rebalance" || !isMoving(before)) {
    const plan = await admin.planRebalance();
    if (plan.refusals.length > 0) {
      throw new OttlaError("INVALID_ARGUMENT", `cannot rebalance: ${plan.refusals.join(" ")}`);
    }
    if (plan.moves.length === 0) return log("the cluster is balanced");
    await admin.executeReassignment(plan, { throttleBytesPerSecond });
  }
  const leaveMs = performance.now() + FOLLOW_MS;
  const job = await waitFor("the rebalance", 2 * FOLLOW_MS, async () => {
    const job = await admin.describeReassignment();
    return job !== null && isMoving(job) && performance.now() < leaveMs ? undefined : job;
  });
  if (job?.state === "failed") throw new OttlaError("INVALID_ARGUMENT", formatJob(job));
  if (job !== null) log(formatJob(job));
}
