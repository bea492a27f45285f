/** `--schema-registry`: repeats `ottla schema import` beside the copy of the records. */
import type { SchemaRegistry } from "../../client/schema/index.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Companion, CompanionResult } from "../../mirror/context.ts";
import type { Clock } from "../../ports/clock.ts";
import { importSchemas, previewImport } from "../schema/import/import.ts";
import type { Reporter } from "../schema/import/steps.ts";

const PAUSE_MS = 10_000;
/** An import reads every version, so a large registry gets a pause of this many times its duration. */
const PAUSE_FACTOR = 10;
const SHOWN_COUNT = 10;

export function schemaCompanion(
  clock: Pick<Clock, "monotonicMs">,
  source: SchemaRegistry,
  target: SchemaRegistry,
): Companion {
  let last: CompanionResult = { count: 0, warnings: [] };
  /** The last import. If it failed, each call during the pause fails too. */
  let importing: Promise<unknown> | undefined;
  let nextMs = Number.NEGATIVE_INFINITY;
  /** Returns what the target lacks afterwards. */
  const copy = async (): Promise<string[]> => {
    const { failures, reporter, warnings } = collector();
    const { differences, imported, mode, present } = await importSchemas(source, target, reporter);
    const lacking = differences.filter(({ onlyInTarget }) => !onlyInTarget);
    if (failures.length === 0)
      failures.push(...lacking.map(({ message, name }) => `${name}: ${message}`));
    if (mode !== undefined && mode !== "READWRITE") {
      warnings.push(
        `the target registry's mode is ${mode}; after the promotion, run: ottla schema mode --set READWRITE`,
      );
    }
    last = { count: imported + present, warnings: [...failures, ...warnings], uncopied: failures };
    return failures;
  };
  return {
    noun: "schema",
    async check() {
      const { failures, reporter } = collector();
      return {
        count: await previewImport(source, target, reporter),
        warnings: failures,
        obstacles: failures,
      };
    },
    async follow() {
      const startedMs = clock.monotonicMs();
      if (startedMs >= nextMs)
        importing = copy().finally(() => {
          const nowMs = clock.monotonicMs();
          nextMs = nowMs + Math.max(PAUSE_MS, PAUSE_FACTOR * (nowMs - startedMs));
        });
      await importing;
      return last;
    },
    async finish() {
      // A running copier's import can end the IMPORT mode in the middle of this one.
      const failures = (await copy()).length === 0 ? [] : await copy();
      if (failures.length === 0) return last;
      const more = failures.splice(SHOWN_COUNT).length;
      if (more > 0) failures.push(`${more} more, which \`ottla schema import\` lists`);
      throw new OttlaError(
        "MIRROR_REFUSED",
        `the schemas were not copied completely: ${failures.join("; ")}`,
      );
    },
  };
}

function collector() {
  const [failures, warnings]: [string[], string[]] = [[], []];
  const reporter: Reporter = {
    failure: (message) => failures.push(message),
    warning: (message) => warnings.push(message),
    progress: () => undefined,
  };
  return { failures, reporter, warnings };
}
