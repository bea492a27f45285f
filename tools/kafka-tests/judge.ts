/** Compares the outcomes of Kafka's tests with the list of exceptions. */

export interface TestMethod {
  /** With its package. */
  readonly className: string;
  readonly method: string;
}

/** One invocation. A method has one for each of its parameters or cluster types. */
export interface Outcome {
  readonly test: TestMethod;
  readonly invocation: string;
  /** A stack trace. Empty if the test passed. */
  readonly failure: string;
  readonly ms: number;
}

export interface Exception {
  /** `differs`: a program can notice it. `inapplicable`: the test needs what Ottla does not have. */
  readonly kind: "differs" | "inapplicable";
  readonly reason: string;
  /** How the tests must fail. Without it they are not run. */
  readonly failure?: RegExp;
  /** Patterns as in `matches`. */
  readonly tests: readonly string[];
}

export type Verdict = "passed" | Exception["kind"] | "failed";

export interface Judgement {
  readonly verdict: Verdict;
  /** For `failed`. */
  readonly problem?: string;
}

/** `Class.method`, without the package. */
export function nameOf({ className, method }: TestMethod): string {
  return `${className.slice(className.lastIndexOf(".") + 1)}.${method}`;
}

/** `pattern` is `Class.method`, in which `*` is any text. The class may have the end of its package. */
export function matches(pattern: string, { className, method }: TestMethod): boolean {
  const parts = pattern.split("*").map((part) => RegExp.escape(part));
  return new RegExp(`(^|\\.)${parts.join("[^.]*")}$`).test(`${className}.${method}`);
}

/** The first entry that names the test. */
export function exceptionOf(list: readonly Exception[], test: TestMethod): Exception | undefined {
  return list.find(({ tests }) => tests.some((pattern) => matches(pattern, test)));
}

/** A method passes if all its invocations do. A listed one must fail, and only in the listed way. */
export function judge(exception: Exception | undefined, outcomes: readonly Outcome[]): Judgement {
  if (exception !== undefined && exception.failure === undefined)
    return { verdict: exception.kind };
  if (outcomes.length === 0) return { verdict: "failed", problem: "JUnit did not run it" };
  const failures = outcomes.map(({ failure }) => failure).filter((failure) => failure !== "");
  const unexpected = failures.find((failure) => !exception?.failure?.test(failure));
  if (unexpected !== undefined) return { verdict: "failed", problem: summaryOf(unexpected) };
  if (exception === undefined) return { verdict: "passed" };
  if (failures.length > 0) return { verdict: exception.kind };
  return { verdict: "failed", problem: "it passes, so remove it from the list" };
}

/** Patterns that decide no test, because it is gone or an earlier entry has it. */
export function unusedPatterns(list: readonly Exception[], all: readonly TestMethod[]): string[] {
  const entries = all.map((test) => ({ test, entry: exceptionOf(list, test) }));
  return list.flatMap((exception) => {
    const own = entries.filter(({ entry }) => entry === exception);
    return exception.tests.filter((pattern) => !own.some(({ test }) => matches(pattern, test)));
  });
}

/** The innermost cause, in one line. */
function summaryOf(trace: string): string {
  const cause = trace.split("\nCaused by: ").at(-1) ?? "";
  const [message = ""] = cause.split("\n\tat ");
  return message
    .replace(/\b(?:org|java)\.[a-z0-9.]+\./g, "")
    .replace(/\s+/g, " ")
    .slice(0, 400);
}
