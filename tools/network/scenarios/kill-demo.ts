/** The README's kill demo, with the `ottla` command, while the other clients work too. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Stage } from "../stage/stage.ts";
import type { Scenario } from "./scenario.ts";

const topic = "orders";
const VICTIM = 2;
const LINES = Array.from({ length: 400 }, (_, index) => `${index + 1}`);
const KILL_AFTER_RECORDS = 100;
const COMMAND_MS = 120_000;

async function ottla(
  { build, cluster }: Stage,
  words: readonly string[],
  input = "",
): Promise<string> {
  const args = [build.command, ...words, "-b", cluster.endpoints("grpc").join()];
  const running = promisify(execFile)(process.execPath, args, { timeout: COMMAND_MS });
  running.child.stdin?.end(input);
  return (await running).stdout;
}

async function play(stage: Stage): Promise<void> {
  const { admin, cluster } = stage;
  await stage.startClients();
  await ottla(stage, ["topic", "create", topic, "--partitions", "3"]);
  const kill = async (): Promise<void> => {
    const ends = [0, 1, 2].map((partition) => ({ topic, partition, offset: "end" as const }));
    await stage.eventually("the command writes", async () => {
      const count = (await admin.listOffsets(ends)).reduce((sum, { offset }) => sum + offset, 0);
      return count < KILL_AFTER_RECORDS ? [`it has written ${count} records`] : [];
    });
    await cluster.stop(VICTIM);
  };
  const produce = ottla(stage, ["produce", topic, "--rate", "100"], `${LINES.join("\n")}\n`);
  const [summary] = await Promise.all([produce, kill()]);
  const isWhole = JSON.parse(summary).acknowledged === LINES.length;
  stage.expect(`no write fails: ${summary.trim()}`, isWhole ? [] : [summary]);
  await stage.workGoesOn(`without broker ${VICTIM}`);
  cluster.launch(VICTIM);
  await stage.isHealthy("after the restart");
  const output = await ottla(stage, [
    "consume",
    topic,
    "--from",
    "beginning",
    "--exit-at-end",
    "--format",
    "%v\\n",
  ]);
  const read = output.trimEnd().split("\n");
  const isExact = read.length === LINES.length && LINES.every((line) => read.includes(line));
  stage.expect("each line is read once", isExact ? [] : [`${read.length} lines were read`]);
}

export const KILL_DEMO: Scenario = {
  name: "kill-demo",
  description: "the README's kill demo, with 20 ms between all hosts",
  quick: true,
  setup: { roundTripMs: 20 },
  play,
};
