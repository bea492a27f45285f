/** Refuses or names the options of a mirror command that would silently override or ignore one another. */
import type { Command } from "commander";
import { SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";
import type { Selection } from "../../mirror/core/options.ts";
import { note, UsageError } from "../output.ts";
import { cancelledOptions, type MirrorOptions } from "./options.ts";

export interface PromoteFlags extends MirrorOptions {
  readonly moveGroups?: Selection;
}

/** Patterns add up when they are repeated, but of these only the last value counts. */
const SINGLE = [
  "source",
  "source-config",
  "schema-registry",
  "rate-limit",
  "replication-factor",
  "quiet-ms",
];
const FOR_TOPICS = ["exclude", "schemas", "schedules", "schema-registry", "acls", "groups"];

export function refusingConflicts(command: Command): Command {
  const given = new Map<string, Set<unknown>>();
  for (const name of new Set([...SINGLE, ...FOR_TOPICS]))
    command.on(`option:${name}`, (value) => given.set(name, new Set(given.get(name)).add(value)));
  return command.hook("preAction", () => {
    const { moveGroups, movedGroups, schemaRegistry, topics } = command.opts<
      PromoteFlags & { schemaRegistry?: string }
    >();
    // The values are not shown, because a URL may have a password.
    for (const repeated of SINGLE.filter((name) => (given.get(name)?.size ?? 0) > 1))
      note(
        `warning: --${repeated} is repeated with different values, and only the last one counts`,
      );
    if (schemaRegistry !== undefined && topics?.names.includes(SCHEMAS_TOPIC))
      throw new UsageError(
        `--topics names ${SCHEMAS_TOPIC}, but --schema-registry imports into that topic; leave out one of them`,
      );
    const both = moveGroups?.names.find((name) => movedGroups?.matches(name));
    if (both !== undefined)
      throw new UsageError(
        `--move-groups gives group ${both} the source's offsets, but --moved-groups keeps its offsets here; leave it out of one of them`,
      );
    for (const text of cancelledOptions(command.opts())) note(`warning: ${text}`);
    if (command.name() !== "promote" || topics !== undefined) return;
    if (moveGroups === undefined)
      throw new UsageError(
        "required option '--topics <pattern>' not specified; to move only groups, name them with --move-groups",
      );
    const unused = FOR_TOPICS.find((name) => given.has(name));
    if (unused !== undefined)
      throw new UsageError(
        `--${unused} has no effect without --topics; leave it out, or add --topics`,
      );
  });
}
