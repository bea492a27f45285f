/** Checks that need software of their own, and run beside the plan of `plan.ts`. */
import type { Cluster } from "../../src/testing/index.ts";
import type { Workshop } from "./client.ts";
import type { World } from "./plan.ts";

export interface SuiteContext extends World, Omit<Workshop, "bootstrapServers"> {
  readonly cluster: Cluster;
  /** `host:port` of every Kafka listener, separated by commas. */
  readonly kafkaServers: string;
}

export interface Suite {
  readonly name: string;
  /** Runs only if `--client` names it. */
  readonly onRequest?: boolean;
  /** Installs the software and returns the checks. If it rejects, the suite is reported as not run. */
  install(context: SuiteContext): Promise<() => Promise<void>>;
}

/** Records one check, whose `work` returns the problems it found or rejects. */
export async function check(
  { checks }: SuiteContext,
  name: string,
  work: () => Promise<readonly string[]>,
): Promise<void> {
  try {
    checks.expect(name, await work());
  } catch (thrown) {
    checks.fail(name, thrown instanceof Error ? thrown.message : String(thrown));
  }
}

/** Returns the first difference between two sequences, if there is one. */
export function difference(
  what: string,
  actual: readonly string[],
  expected: readonly string[],
): readonly string[] {
  for (let index = 0; index < Math.max(actual.length, expected.length); index++) {
    if (actual[index] === expected[index]) continue;
    const [got, wanted] = [actual[index] ?? "missing", expected[index] ?? "nothing"];
    const sizes = `${actual.length} records, expected ${expected.length}`;
    return [`${what}: record ${index} is ${got}, expected ${wanted} (${sizes})`];
  }
  return [];
}
