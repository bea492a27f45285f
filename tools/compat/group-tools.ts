/** `kafka-consumer-groups` and `kafka-share-groups` on Kafka 4's groups. */
import { TOPIC } from "./group-members.ts";
import { QUICK_START } from "./java-tools.ts";
import { run } from "./programs.ts";
import { check, type SuiteContext } from "./suite.ts";

const PACKAGE = "org.apache.kafka.tools.consumer.group";
const TOOLS = {
  "kafka-consumer-groups": `${PACKAGE}.ConsumerGroupCommand`,
  "kafka-share-groups": `${PACKAGE}.ShareGroupCommand`,
} as const;

/** A tool, its arguments, and a pattern that its output must match. */
type Call = readonly [keyof typeof TOOLS, string, string];

export function callsOnRunningGroups(consumer: string, share: string): readonly Call[] {
  return [
    ["kafka-consumer-groups", "--list --type --state", `${consumer} +Consumer +Stable`],
    [
      "kafka-consumer-groups",
      `--describe --group ${consumer} --members --verbose`,
      `${consumer} .* 3 +\\d+ +${TOPIC}:\\d,\\d,\\d +\\d+ +${TOPIC}:`,
    ],
    ["kafka-share-groups", "--list --state", `${share} +Stable`],
    ["kafka-share-groups", `--describe --group ${share} --members`, `${share} .* ${TOPIC}:0,1,2`],
  ];
}

export function callsOnEmptyShareGroup(share: string): readonly Call[] {
  const topic = `--group ${share} --topic ${TOPIC}`;
  return [
    ["kafka-share-groups", `--describe --group ${share}`, `${TOPIC} +0 +[1-9]\\d* +0\\b`],
    ["kafka-share-groups", `--reset-offsets ${topic} --to-earliest --execute`, `${TOPIC} +0 +0\\b`],
    ["kafka-share-groups", `--describe --group ${share}`, `${TOPIC} +0 +0 +[1-9]`],
    ["kafka-share-groups", `--delete-offsets ${topic}`, `${TOPIC} +Successful`],
    ["kafka-share-groups", `--delete --group ${share}`, "was successful"],
  ];
}

export async function checkTools(
  context: SuiteContext,
  command: readonly string[],
  calls: readonly Call[],
): Promise<void> {
  for (const [tool, words, pattern] of calls) {
    await check(context, `${tool} ${words}`, async () => {
      const servers = ["--bootstrap-server", context.kafkaServers];
      const line = [...command, TOOLS[tool], ...servers, ...words.split(" ")];
      const { stdout } = await run(line, { environment: QUICK_START });
      return new RegExp(pattern).test(stdout) ? [] : [`/${pattern}/ is not in:\n${stdout}`];
    });
  }
}
