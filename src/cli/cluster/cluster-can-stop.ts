/** `ottla cluster can-stop` */
import { setTimeout as sleep } from "node:timers/promises";
import type { Command } from "commander";
import type { Admin, NodeChoice, StopCheck } from "../../client/index.ts";
import { named } from "../../core/base/text.ts";
import { toOttlaError } from "../../core/model/errors.ts";
import { EXIT } from "../../main/exit-codes.ts";
import { integer } from "../arguments.ts";
import { withAdmin } from "../common.ts";
import { note, printable, writeJson, writeLine } from "../output.ts";
import { type JobOptions, jobCommand } from "../reassign/options.ts";
import { chosenNode, type NodeOptions, withNodeChoice } from "./node-choice.ts";

interface Options extends JobOptions, NodeOptions {
  readonly wait: number;
}

const POLL_MS = 500;
const TOPICS_LISTED_COUNT = 10;

export function registerCanStop(cluster: Command): void {
  const command = jobCommand(
    cluster,
    "can-stop",
    "say whether a machine can stop now, without losing the quorum or a writable partition",
    `
Exits with 0 if it can, and with 3 and the reasons if it cannot. The answer reserves nothing, so stop
one machine at a time.

Examples:
  $ ottla cluster can-stop --machine kafka-2.example.com
  $ ottla cluster can-stop --id 2 --wait 600 && sudo systemctl restart ottla`,
  );
  withNodeChoice(command)
    .option("--wait <seconds>", "ask again until it can, for this long", integer(0, 86_400), 0)
    .action(async (options: Options) => {
      const subject = chosenNode(command, options);
      const nodes = typeof subject === "string" ? { machine: subject } : { brokerIds: [subject] };
      const check = await withAdmin(options, (admin) => ask(admin, nodes, options.wait));
      if (options.output === "json") await writeJson(check);
      else await writeLine(formatCheck(check, subject));
      if (!check.canStop) process.exitCode = EXIT.REFUSED;
    });
}

async function ask(admin: Admin, nodes: NodeChoice, waitSeconds: number): Promise<StopCheck> {
  const untilMs = performance.now() + 1_000 * waitSeconds;
  for (let said = ""; ; await sleep(POLL_MS)) {
    const isLast = performance.now() >= untilMs;
    let reason: string;
    try {
      const check = await admin.checkStop(nodes);
      if (check.canStop || isLast) return check;
      reason = check.reasons[0] as string;
    } catch (thrown) {
      const { code, message, retriable } = toOttlaError(thrown);
      if (isLast || !retriable || code === "BROKER_ID_NOT_REGISTERED") throw thrown;
      reason = message;
    }
    if (said === "") note(`Waiting: ${reason}`);
    said = reason;
  }
}

function formatCheck(check: StopCheck, subject: number | string): string {
  const { brokerIds, canStop, reasons, topics } = check;
  const nodes =
    typeof subject === "string"
      ? `Machine ${printable(subject)} (${named("node", brokerIds)})`
      : `Broker ${subject}`;
  if (canStop) return `${nodes} can stop now.`;
  const lines = [`${nodes} must not stop now:`, ...reasons.map((reason) => `- ${reason}`)];
  const more = topics.length - TOPICS_LISTED_COUNT;
  const listed = topics.slice(0, TOPICS_LISTED_COUNT).join(", ");
  if (topics.length > 0) lines.push(`Topics: ${listed}${more > 0 ? ` and ${more} more` : ""}`);
  return lines.join("\n");
}
