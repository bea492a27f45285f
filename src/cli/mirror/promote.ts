/** Runs `ottla mirror promote`. */
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { EXIT } from "../../main/exit-codes.ts";
import type { MirrorContext } from "../../mirror/context.ts";
import { type PromoteOptions, promote } from "../../mirror/promote.ts";
import { rehearse } from "../../mirror/rehearsal.ts";
import { count, formatTable, note, writeJson, writeLine } from "../output.ts";
import { keepAclsOfGroups } from "./acls.ts";
import type { PromoteFlags } from "./conflicts.ts";
import { promotionCompanionsOf, warn, withClusters } from "./connect.ts";
import { copyOptionsOf } from "./options.ts";
import { formatCounts } from "./run.ts";
import { keptDefaults, mirrorJson } from "./status.ts";
import { stillReadOnly, summary, unrecorded } from "./switch.ts";

function optionsOf(
  context: MirrorContext,
  cluster: ClusterClient,
  flags: PromoteFlags,
): PromoteOptions {
  const { force, quietMs, timeoutMs, topics } = flags;
  return {
    force,
    quietMs,
    timeoutMs,
    isGroupsOnly: topics === undefined,
    companions: promotionCompanionsOf(context, cluster, flags),
    onDraining: (lag) => note(`draining: lag ${lag}`),
    ...copyOptionsOf(flags),
  };
}

async function runRehearsal(flags: PromoteFlags): Promise<void> {
  const found = await withClusters(flags, (context, cluster) =>
    rehearse(context, optionsOf(context, cluster, flags)),
  );
  const { counts, faults, remaining, running, topics, warnings } = found;
  warn([...warnings, ...stillReadOnly(remaining)]);
  if (flags.output === "json")
    await writeJson({ ...found, counts: Object.fromEntries(counts), dryRun: true });
  else {
    const rows = topics.map(({ lag, name }) => [name, lag]);
    if (rows.length > 0) await writeLine(formatTable(["TOPIC", "LAG"], rows));
    if (running.length > 0)
      await writeLine(["these end when the applications stop:", ...running].join("\n  "));
    const what = `${count(topics.length, "topic")} and ${count(counts.get("group") ?? 0, "group")}`;
    const when = running.length > 0 ? " once the applications have stopped" : "";
    if (faults.length === 0)
      await writeLine(`dry run: ${what} can move${when}, and nothing was changed`);
  }
  if (faults.length === 0) return;
  const lines = ["nothing was changed. Fix these before you stop the applications:", ...faults];
  throw new OttlaError("MIRROR_REFUSED", lines.join("\n  "));
}

export async function runPromote(flags: PromoteFlags): Promise<void> {
  const { dryRun, moveGroups, output } = flags;
  if (dryRun) return await runRehearsal(flags);
  const { counts, leftBehind, mirrors, remaining, switchedCount, warnings } = await withClusters(
    flags,
    async (context, cluster) => {
      const done = await promote(context, optionsOf(context, cluster, flags));
      if (moveGroups !== undefined)
        await keepAclsOfGroups(cluster, moveGroups.matches).catch(({ message }) =>
          warn([
            `the ACLs of the moved groups follow the source until they start here: ${message}`,
          ]),
        );
      return done;
    },
  );
  warn([
    ...warnings,
    ...keptDefaults(mirrors),
    ...unrecorded(mirrors),
    ...stillReadOnly(remaining),
  ]);
  if (output === "json") {
    await writeJson({
      topics: mirrors.map(mirrorJson),
      counts: Object.fromEntries(counts),
      warnings,
      leftBehind,
      switchedCount,
      remaining,
    });
  } else if (switchedCount === 0 && moveGroups !== undefined) {
    const groups = count(counts.get("group") ?? 0, "group");
    await writeLine(`moved ${groups}; start the applications with this cluster's address`);
  } else await writeLine(summary(`promoted ${formatCounts(switchedCount, counts)}`, switchedCount));
  if (leftBehind.length === 0) return;
  note(
    [
      "error: the source took records after the promotion, which were not copied:",
      ...leftBehind,
    ].join("\n  "),
  );
  process.exitCode = EXIT.RECORDS_FAILED;
}
