/** Follows the steps of `docs/standby.md` for one direction, and repeats each command until it succeeds. */
import { Admin } from "../../../src/client/index.ts";
import type { DescribedMirror } from "../../../src/core/metadata/mirrors.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { type MirrorCommands, mirrorCommands } from "./commands.ts";
import { mirrorProcess } from "./sites.ts";

const RETRY_MS = 1_000;
/** The default of the command. */
const QUIET_MS = 3_000;

/** Undefined asks for another attempt. */
type Command<Result> = (commands: MirrorCommands, admin: Admin) => Promise<Result | undefined>;

export async function promoteMirrors(from: Cluster, to: Cluster): Promise<void> {
  await repeat(from, to, "promote", async (commands, admin) => {
    const { mirrors } = await commands.context.target.ask("describe-mirrors", {});
    await deleteForNewCopy(
      admin,
      mirrors.filter(({ state }) => state === "stopped"),
    );
    return await commands.promote({ quietMs: QUIET_MS });
  });
}

export function failOver(from: Cluster, to: Cluster): Promise<readonly DescribedMirror[]> {
  return repeat(from, to, "failover", async (commands) => {
    const { mirrors } = await commands.failover();
    return mirrors.every(({ endOffsets }) => endOffsets !== null) ? mirrors : undefined;
  });
}

export async function demoteTopics(primary: Cluster, standby: Cluster): Promise<void> {
  await repeat(standby, primary, "demote", (commands) => commands.demote());
}

/** Deletes the old primary's topics that cannot be rewound. */
export async function rewindTopics(from: Cluster, to: Cluster): Promise<void> {
  await repeat(from, to, "rewind", async (commands, admin) => {
    const left = (await commands.rewind()).filter(({ result }) => result !== "rewound");
    for (const { name, reason } of left) to.note(`${name}: ${reason}`);
    await deleteForNewCopy(admin, left);
    return left;
  });
}

/** Deletes the old primary's topics for which the copier asks that. */
export async function deleteDiverged(from: Cluster, to: Cluster): Promise<void> {
  await repeat(from, to, "run --dry-run", async (commands, admin) => {
    const { faults, topics } = await commands.plan();
    const diverged = topics.filter(
      ({ step }) => "reason" in step && /delete (it|the topic)/.test(step.reason),
    );
    for (const fault of faults) to.note(fault);
    await deleteForNewCopy(admin, diverged);
    return faults.length === 0 ? topics : undefined;
  });
}

async function deleteForNewCopy(
  admin: Admin,
  topics: readonly { readonly name: string }[],
): Promise<void> {
  if (topics.length > 0)
    await admin.deleteTopics(
      topics.map(({ name }) => name),
      { internal: true },
    );
}

async function repeat<Result>(
  from: Cluster,
  to: Cluster,
  name: string,
  command: Command<Result>,
): Promise<Result> {
  for (;;) {
    const process = mirrorProcess(from, to, `operator-${to.world.eventsCount}`);
    to.note(`mirror ${name} starts`);
    const result = await command(mirrorCommands(process), new Admin(process.options)).catch(
      (thrown: unknown) => {
        if (!(thrown instanceof OttlaError)) throw thrown;
        to.note(`mirror ${name} fails: ${thrown.message}`);
        return undefined;
      },
    );
    if (result === undefined) await process.context.ports.timers.sleep(RETRY_MS);
    process.node.crash();
    if (result !== undefined) return result;
  }
}
