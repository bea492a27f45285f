/** The text of a failed simulation. */
import { OttlaError } from "../../core/model/errors.ts";
import { type Failure, messageOf, type Outcome } from "./outcome.ts";
import { SimulationError } from "./simulation-error.ts";
import { excerpt, marked, seconds } from "./timeline.ts";

export interface ReportOptions {
  /** A replay prints the whole timeline. */
  readonly isReplay: boolean;
  readonly shrunkFrom?: Outcome;
}

export function failureError(
  outcome: Outcome,
  { isReplay, shrunkFrom }: ReportOptions,
): SimulationError {
  const { faults, lines, seed, virtualMs } = outcome;
  const { isEscape, place, thrown, who } = outcome.failure as Failure;
  const shown = isReplay ? lines.map(marked) : excerpt(lines);
  const paragraphs = [
    [
      `Seed ${seed}: ${who} ${isEscape ? "escaped the simulation" : "failed"} after ${seconds(virtualMs)}. ${messageOf(thrown).trimEnd()}`,
      ...(place === undefined ? [] : [`Line: ${place}`]),
    ],
  ];
  if (
    who !== "test" &&
    thrown instanceof OttlaError &&
    (thrown.retriable || thrown.code === "NO_BROKER_REACHABLE")
  )
    paragraphs.push([
      "The cluster was unavailable. If a supervisor restarts this process in production, set restartOnError.",
    ]);
  if (faults.length > 0) {
    const title =
      shrunkFrom && shrunkFrom.faults.length > faults.length
        ? `Faults, shrunk from ${shrunkFrom.faults.length} to ${faults.length}:`
        : "Faults:";
    paragraphs.push([title, ...faults.map((line) => ` ${line}`)]);
  } else if (shrunkFrom?.faults.length) paragraphs.push(["It also fails without random faults."]);
  if (shown.length > 0)
    paragraphs.push([`Timeline, ${shown.length} of ${lines.length} lines:`, ...shown]);
  if (!isReplay) paragraphs.push([`To replay it with the whole timeline, set OTTLA_SEED=${seed}.`]);
  return errorOf(outcome, paragraphs);
}

export function divergenceError(first: Outcome, second: Outcome): SimulationError {
  const longer = first.lines.length > second.lines.length ? first : second;
  const at = longer.lines.findIndex(
    (_, index) => first.lines[index]?.text !== second.lines[index]?.text,
  );
  const describe = ({ failure, lines }: Outcome): string =>
    lines[at]?.text.trim() ?? (failure ? `failed: ${messageOf(failure.thrown)}` : "passed");
  const [one, two] = [describe(first), describe(second)];
  return errorOf(first.failure ? first : second, [
    [`Seed ${first.seed}: two runs differed, so the test is not deterministic.`],
    one === two
      ? ["The timelines agree. A timer, or the bytes of a record or request, differed."]
      : [`First run:  ${one}`, `Second run: ${two}`],
    [
      "Create all state inside the test function.",
      "Look for a counter or cache in a module, and for a random function that was saved before",
      "ottla/simulation was imported. If a library keeps that state, set checkDeterminism: false.",
    ],
  ]);
}

function errorOf(
  { failure, faults, lines, seed }: Outcome,
  paragraphs: readonly string[][],
): SimulationError {
  const message = paragraphs.map((paragraph) => paragraph.join("\n")).join("\n\n");
  const timeline = lines.map(({ text }) => text);
  return new SimulationError(message, { seed, faults, timeline, cause: failure?.thrown });
}
