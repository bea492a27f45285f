/** The options of `ottla mirror`. */

import { InvalidArgumentError } from "commander";
import type { SchemaRegistry } from "../../client/schema/index.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import { SCHEMAS_TOPIC } from "../../core/model/schemas-topic.ts";
import {
  type CopyOptions,
  DEFAULT_COPY_OPTIONS,
  isSelected,
  type Selection,
  SHARED_TOPICS,
} from "../../mirror/core/options.ts";
import { configs } from "../arguments.ts";
import type { ClusterOptions, OutputOptions } from "../common.ts";
import { note } from "../output.ts";

/** Each subcommand has some of them. */
export interface MirrorOptions extends ClusterOptions, OutputOptions {
  readonly topics?: Selection;
  readonly exclude?: Selection;
  readonly schemas: boolean;
  readonly schedules: boolean;
  /** From `--schema-registry` and `--registry-url`. */
  readonly registries?: readonly [source: SchemaRegistry, target: SchemaRegistry];
  readonly source?: readonly string[];
  readonly sourceConfig?: string;
  readonly rateLimit?: number;
  readonly groups?: Selection;
  readonly movedGroups?: Selection;
  readonly acls: boolean;
  readonly skipDeleted?: Selection;
  readonly config?: readonly string[];
  readonly replicationFactor?: number;
  readonly startAt?: ReadonlyMap<string, number>;
  readonly consistent?: boolean;
  readonly to?: "cut" | "latest";
  readonly saveTo?: string;
  readonly dryRun: boolean;
  readonly quietMs: number;
  readonly force: boolean;
  readonly confirm: boolean;
}

/** A repeated option adds to the earlier pattern. A plain name matches only itself, even with dots. */
export function namePattern(text: string, earlier?: Selection): Selection {
  // A comma inside braces or brackets belongs to the expression.
  const parts = text
    .split(/,(?![^{[]*[}\]])/)
    .map((part) => part.trim())
    .filter((part) => part !== "");
  if (parts.length === 0)
    throw new InvalidArgumentError("It must not be empty; '.*' matches every name.");
  const names = new Set(parts.filter((part) => /^[\w.-]+$/.test(part)));
  const expressions = parts
    .filter((part) => !names.has(part))
    .map((part) => {
      try {
        return new RegExp(`^(?:${new RegExp(part).source})$`);
      } catch {
        throw new InvalidArgumentError(
          `"${part}" must be a regular expression; '.*' matches every name.`,
        );
      }
    });
  return {
    names: [...(earlier?.names ?? []), ...names],
    matches: (name) =>
      names.has(name) ||
      expressions.some((one) => one.test(name)) ||
      earlier?.matches(name) === true,
  };
}

export function startOffsets(
  text: string,
  earlier?: ReadonlyMap<string, number>,
): ReadonlyMap<string, number> {
  const [, topic, partition, offset] = /^([^:]+):(\d{1,10}):(\d{1,15})$/.exec(text) ?? [];
  if (topic === undefined) throw new InvalidArgumentError("It must be TOPIC:PARTITION:OFFSET.");
  const key = `${topic}:${Number(partition)}`;
  if (earlier?.has(key)) note(`warning: --start-at ${text} replaces ${key}:${earlier.get(key)}`);
  return new Map(earlier).set(key, Number(offset));
}

/** Without `--topics`, it selects everything. */
export function selectionOf({ exclude, schedules, schemas, topics }: MirrorOptions): Selection {
  const names = [...(topics?.names ?? [])];
  const excluded = exclude?.names ?? [];
  if (schemas || topics === undefined) names.push(SCHEMAS_TOPIC);
  if (schedules || topics === undefined) names.push(SCHEDULED_TOPIC);
  return {
    excluded,
    names: names.filter((name) =>
      SHARED_TOPICS.has(name) ? !excluded.includes(name) : !exclude?.matches(name),
    ),
    matches: (name) => (topics?.matches(name) ?? true) && !exclude?.matches(name),
  };
}

/** One sentence for each option that another one cancels. */
export function cancelledOptions(options: MirrorOptions): string[] {
  const { config = [], schedules, schemas, skipDeleted, topics } = options;
  const selection = selectionOf(options);
  const asked = [
    ...(topics?.names ?? []).map((name) => [name, "--topics"] as const),
    ...[...SHARED_TOPICS].filter(([name]) => (name === SCHEMAS_TOPIC ? schemas : schedules)),
  ];
  const last = configs(config);
  return [
    ...asked
      .filter(([name]) => !isSelected(selection, name))
      .map(([name, option]) => `--exclude leaves out ${name}, although ${option} asks for it`),
    ...(skipDeleted?.names ?? [])
      .filter((name) => !isSelected(selection, name))
      .map((name) => `--skip-deleted names ${name}, which is not among the selected topics`),
    ...config
      .flatMap((one) => Object.entries(configs([one])))
      .filter(([key, value]) => last[key] !== value)
      .map(([key, value]) => `--config ${key}=${last[key]} replaces ${key}=${value}`),
  ];
}

export function copyOptionsOf(options: MirrorOptions): CopyOptions {
  const defaults = DEFAULT_COPY_OPTIONS;
  return {
    ...defaults,
    skipsDeleted: (name) => options.skipDeleted?.matches(name) || defaults.skipsDeleted(name),
    startAt: options.startAt ?? defaults.startAt,
    rateLimit: options.rateLimit ?? defaults.rateLimit,
    replicationFactor: options.replicationFactor ?? defaults.replicationFactor,
    overrides: configs(options.config ?? []),
    ...selectionOf(options),
  };
}
