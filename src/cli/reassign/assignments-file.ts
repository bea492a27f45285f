/** The JSON file of `kafka-reassign-partitions --reassignment-json-file`. */
import { createReadStream } from "node:fs";
import { z } from "zod";
import { readUpTo } from "../../adapters/system/read-up-to.ts";
import { savedText } from "../../adapters/system/saved-text.ts";
import type { PartitionAssignment } from "../../client/index.ts";
import { LIMITS } from "../../core/model/limits.ts";
import { UsageError } from "../output.ts";

const ID = "expected an integer from 0 to 2147483647";
const id = z.int(ID).min(0, ID).max(0x7fff_ffff, ID);
const File = z.object(
  {
    version: z.literal(1, "expected 1").optional(),
    partitions: z.array(
      z.object(
        {
          topic: z.string("expected a topic's name"),
          partition: id,
          replicas: z.array(id, "expected a list of broker ids"),
          log_dirs: z
            .array(
              z.literal("any", 'expected "any"; ottla partition move-dir selects a directory'),
              "expected a list",
            )
            .optional(),
        },
        "expected an object",
      ),
      'expected a list of {"topic","partition","replicas"}',
    ),
  },
  'expected an object with "partitions"',
);

/** The path `-` is standard input. */
export async function readAssignments(path: string): Promise<readonly PartitionAssignment[]> {
  const name = path === "-" ? "standard input" : path;
  const input = path === "-" ? process.stdin : createReadStream(path);
  const bytes = await readUpTo(input, LIMITS.grpcMessageBytes).catch((thrown: Error) => {
    throw new UsageError(`--file: ${name} cannot be read: ${thrown.message}`);
  });
  return parseAssignments(name, bytes);
}

export function parseAssignments(name: string, bytes: Uint8Array): readonly PartitionAssignment[] {
  const text = withoutTitle(name, decode(name, bytes));
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch (thrown) {
    throw new UsageError(`${name} is not valid JSON: ${(thrown as Error).message}`);
  }
  const { data, error } = File.safeParse(json, { reportInput: true });
  if (data !== undefined) {
    return data.partitions.map(({ topic, partition, replicas }) => ({
      topic,
      partition,
      replicas,
    }));
  }
  const { input, message, path = [] } = error.issues[0] ?? {};
  const value = JSON.stringify(input)?.slice(0, 100) ?? "missing";
  throw new UsageError(
    `${name}: ${z.core.toDotPath(path) || "the content"} is ${value}; ${message}`,
  );
}

function decode(name: string, bytes: Uint8Array): string {
  try {
    return savedText(bytes, { name });
  } catch (thrown) {
    throw new UsageError(`--file: ${(thrown as Error).message}`);
  }
}

/**
 * `kafka-reassign-partitions` prints a title above each plan. `--generate` prints two plans, and only
 * the user knows which one is meant.
 */
function withoutTitle(name: string, text: string): string {
  const plan = text.replace(/^\s*(?:Current|Proposed) partition .*[\r\n]/, "");
  if (/^\s*Proposed partition /m.test(plan)) {
    throw new UsageError(`${name} has a current and a proposed assignment; keep one of them`);
  }
  return plan.replace(/[\r\n]\s*Save this to use as the --reassignment-json-file[\s\S]*/, "");
}

/** One partition per line, for editing. */
export function formatAssignments(assignments: readonly PartitionAssignment[]): string {
  const lines = assignments.map((each) => `\n  ${JSON.stringify(each)}`);
  return `{"version":1,"partitions":[${lines.join(",")}\n]}`;
}
