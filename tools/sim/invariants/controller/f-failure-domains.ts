/**
 * The spread of replicas, counted from where the simulator put each broker. It shares no code with the
 * placement, and does not read the racks and machines in the metadata.
 * - F1: a new partition is on as many racks, and as many machines, as it can be.
 * - F2: a completed move keeps the number of replicas, and lowers neither count.
 * A machine that the repair may have given up need not be used. While only one rack or machine runs,
 * a new partition may stay within it, as far as it must to accept writes.
 */
import type { MetadataImage } from "../../../../src/core/metadata/image.ts";
import { configuredMinIsr } from "../../../../src/core/metadata/image-configs.ts";
import type { BrokerId } from "../../../../src/core/model/ids.ts";
import type { Location } from "../../cluster/cluster-config.ts";
import type { Invariant, RunContext } from "../../observers/run-context.ts";
import { partitionSteps } from "./partition-steps.ts";

export interface Domains {
  readonly locations: ReadonlyMap<BrokerId, Location>;
  /** The brokers that the repair cannot have given up. */
  usable(): readonly BrokerId[];
}

/** Says how `replicas` are spread worse than as many of `choices` could be. */
export function spreadProblem(
  { locations }: Domains,
  replicas: readonly BrokerId[],
  choices: readonly BrokerId[],
): string | undefined {
  for (const level of ["rack", "machine"] as const) {
    const count = (ids: readonly BrokerId[]): number =>
      new Set(ids.map((id) => locations.get(id)?.[level])).size;
    const possible = Math.min(replicas.length, count(choices));
    if (count(replicas) < possible)
      return `the replicas ${replicas.join()} are on ${count(replicas)} of ${possible} ${level}s`;
  }
  return undefined;
}

/** The running brokers, if a full spread could leave too few running replicas for a write. */
function confinedTo(
  domains: Domains,
  image: MetadataImage,
  topicId: string,
  replicas: readonly BrokerId[],
): readonly BrokerId[] | undefined {
  const minIsr = configuredMinIsr(image, image.topics.get(topicId)?.name ?? "");
  const running = [...image.brokers.values()]
    .filter(({ fenced, inControlledShutdown }) => !fenced && !inControlledShutdown)
    .map(({ id }) => id);
  const used = replicas.filter((id) => running.includes(id));
  const isForced =
    used.length <= minIsr &&
    spreadProblem(domains, used, running) === undefined &&
    spreadProblem(domains, used, domains.usable()) !== undefined;
  return isForced ? running : undefined;
}

export function failureDomains(context: Pick<RunContext, "fail">, domains: Domains): Invariant {
  /** By partition: its replicas when it last had no move. */
  const settled = new Map<string, readonly BrokerId[]>();
  return {
    onMetadata(step) {
      for (const { key, after, record } of partitionSteps(step)) {
        const { adding, removing, replicas } = after;
        if (adding.length + removing.length > 0) continue;
        const old = settled.get(key);
        settled.set(key, replicas);
        const allowed = old ?? confinedTo(domains, step.after, record.topicId, replicas);
        const choices = domains.usable().filter((id) => allowed?.includes(id) ?? true);
        const problem =
          old === undefined || old.length === replicas.length
            ? spreadProblem(domains, replicas, choices)
            : `the replicas are ${replicas.join()}`;
        if (problem === undefined) continue;
        if (old === undefined) context.fail("F1 a new partition is spread", `${key}: ${problem}`);
        else context.fail("F2 a move keeps the spread", `${key} was on ${old.join()}: ${problem}`);
      }
    },
  };
}
