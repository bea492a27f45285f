/** The `ottla mirror` commands, as one process runs them between two simulated clusters. */
import { groupCompanion, groupMove } from "../../../src/cli/mirror/groups.ts";
import { DEFAULT_COPY_OPTIONS } from "../../../src/mirror/core/options.ts";
import { demote, failover } from "../../../src/mirror/failover.ts";
import type { MoveChoices } from "../../../src/mirror/groups/group-move.ts";
import { type PromoteOptions, promote } from "../../../src/mirror/promote.ts";
import { rehearse } from "../../../src/mirror/rehearsal.ts";
import { planMirror, runMirror } from "../../../src/mirror/run.ts";
import { type MirrorProcess, TIMEOUT_MS } from "./sites.ts";

export type MirrorCommands = ReturnType<typeof mirrorCommands>;

export function mirrorCommands(
  { client, context, node }: MirrorProcess,
  pattern = /^[^_]/,
  choices: MoveChoices = {},
) {
  const groups = groupCompanion(context, client, () => true, choices);
  const options = {
    ...DEFAULT_COPY_OPTIONS,
    matches: (topic: string) => pattern.test(topic),
    companions: [groups],
  };
  const ignore = (): void => undefined;
  const promotion = (given: Partial<PromoteOptions>): PromoteOptions => ({
    ...options,
    companions: [groupMove(context, client, () => true, choices)],
    quietMs: 0,
    timeoutMs: TIMEOUT_MS,
    force: false,
    onDraining: ignore,
    ...given,
  });
  return {
    client,
    context,
    groups,
    plan: () => planMirror(context, options, options.companions),
    run(shown: readonly string[] = []) {
      const warnings: string[] = [];
      void runMirror(context, {
        ...options,
        shown,
        signal: new AbortController().signal,
        onWarning(text) {
          warnings.push(text);
          node.world.note(`${node.name}: ${text}`);
        },
        onProgress: ignore,
      });
      return { warnings, kill: () => node.crash() };
    },
    promote: (given: Partial<PromoteOptions> = {}) => promote(context, promotion(given)),
    rehearse: (given: Partial<PromoteOptions> = {}) => rehearse(context, promotion(given)),
    failover: () => failover(context, options, TIMEOUT_MS),
    demote: () => demote(context, options),
  };
}
