/** The `ottla mirror` commands, as one process runs them between two simulated clusters. */

import {
  groupCompanion,
  groupMove,
  groupSender,
  ownGroups,
} from "../../../src/cli/mirror/groups.ts";
import { readUncommitted } from "../../../src/cli/mirror/verify-target.ts";
import { text } from "../../../src/core/base/bytes.ts";
import { DEFAULT_COPY_OPTIONS } from "../../../src/mirror/core/options.ts";
import { withCuts } from "../../../src/mirror/cuts/companions.ts";
import { CutCopier } from "../../../src/mirror/cuts/cut-copier.ts";
import type { RemovedRecords } from "../../../src/mirror/cuts/removed-records.ts";
import { rewind } from "../../../src/mirror/cuts/rewind.ts";
import type { CutChoice } from "../../../src/mirror/cuts/to-cut.ts";
import { demote, failover } from "../../../src/mirror/failover.ts";
import type { MoveChoices } from "../../../src/mirror/groups/group-move.ts";
import { type PromoteOptions, promote } from "../../../src/mirror/promote.ts";
import { rehearse } from "../../../src/mirror/rehearsal.ts";
import { planMirror, type RunOptions, runMirror } from "../../../src/mirror/run.ts";
import { type MirrorProcess, TIMEOUT_MS } from "./sites.ts";

export type MirrorCommands = ReturnType<typeof mirrorCommands>;

export function mirrorCommands(
  { client, context, node }: MirrorProcess,
  pattern = /^[^_]/,
  {
    isConsistent,
    shared = [],
    ...choices
  }: MoveChoices & { isConsistent?: boolean; shared?: string[] } = {},
) {
  const groups = groupCompanion(context, client, () => true, choices);
  const selection = {
    ...DEFAULT_COPY_OPTIONS,
    names: shared,
    matches: (topic: string) => pattern.test(topic) || shared.includes(topic),
  };
  const options = { ...selection, companions: [groups] };
  const cuts = new CutCopier(context, selection, () => true);
  const companions = isConsistent ? withCuts(context, cuts, [groups]) : [groups];
  const saved: string[] = [];
  const removed: RemovedRecords = {
    read: (...place) => readUncommitted(client, ...place),
    async write(topic, partition, outcome, records) {
      for (const { value } of records)
        saved.push(`${topic}-${partition} ${outcome} ${value && text(value)}`);
    },
    sync: async () => undefined,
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
    removed,
    saved,
    plan: () => planMirror(context, options, companions),
    run(shown: readonly string[] = [], onProgress: RunOptions["onProgress"] = ignore) {
      const warnings: string[] = [];
      void runMirror(context, {
        ...options,
        companions,
        shown,
        signal: new AbortController().signal,
        onWarning(text) {
          warnings.push(text);
          node.world.note(`${node.name}: ${text}`);
        },
        onProgress,
      });
      return { warnings, kill: () => node.crash() };
    },
    promote: (given: Partial<PromoteOptions> = {}) => promote(context, promotion(given)),
    rehearse: (given: Partial<PromoteOptions> = {}) => rehearse(context, promotion(given)),
    failover: (to?: CutChoice["to"]) =>
      failover(context, options, TIMEOUT_MS, {
        to,
        removed,
        sendGroups: groupSender(client),
        ownGroups: () => ownGroups(client),
      }),
    rewind: () =>
      rewind({
        ...context,
        ownGroups: () => ownGroups(client),
        options,
        removed,
        timeoutMs: TIMEOUT_MS,
      }),
    demote: () => demote(context, options),
  };
}
