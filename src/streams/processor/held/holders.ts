/** Where a step's held events are stored, and how the step is found again after a deployment. */
import { OttlaError } from "../../../core/model/errors.ts";
import { HELD_SUFFIX } from "../../plan.ts";
import { reachable, type Step } from "../graph.ts";

/** Tells apart the steps that use a store which is not their own. */
export interface Address {
  /** The stores and topics that it leads to, and that none of the others does. */
  readonly targets: readonly string[];
  /** Its input and its number among the others, for when the targets do not decide. */
  readonly place: string;
}

/** A lookup uses its table's store. A sink gets a store only if it holds events. */
export function hostOf({ keyTopic, sink, store, table }: Step): string | undefined {
  if (sink) return `${sink.isRepartition ? "" : `${keyTopic.name}.`}${sink.name}${HELD_SUFFIX}`;
  return (table?.store ?? store)?.name;
}

export function addressOf(step: Step, steps: readonly Step[]): Address | undefined {
  if (step.store) return undefined;
  const sharing = storelessStepsOf(hostOf(step)!, steps);
  const shared = sharing.filter((each) => each !== step).flatMap(targetsOf);
  return {
    targets: targetsOf(step).filter((name) => !shared.includes(name)),
    place: `${step.keyTopic.name} ${sharing.indexOf(step)}/${sharing.length}`,
  };
}

export function findHolder(
  host: string,
  address: Address | undefined,
  steps: readonly Step[],
): Step {
  if (address === undefined) return steps.find(({ store }) => store?.name === host)!;
  const sharing = storelessStepsOf(host, steps);
  const leading = sharing.filter((step) =>
    targetsOf(step).some((name) => address.targets.includes(name)),
  );
  const found =
    leading.length === 1
      ? leading[0]
      : sharing.find((step) => addressOf(step, steps)!.place === address.place);
  if (found !== undefined) return found;
  const before = address.targets.length === 0 ? "" : ` before "${address.targets[0]}"`;
  const message = `the store "${host}" holds records for a step${before}, which this topology lacks or cannot tell from another; run the earlier topology until its lag is 0, or with a filter that lets no record reach that step`;
  throw new OttlaError("INVALID_ARGUMENT", message, { field: "topology" });
}

function storelessStepsOf(host: string, steps: readonly Step[]): Step[] {
  return steps.filter((step) => step.store === undefined && hostOf(step) === host);
}

function targetsOf(step: Step): string[] {
  return reachable([step], ({ outputs }) => outputs).flatMap(
    ({ sink, store }) => (sink ?? store)?.name ?? [],
  );
}
