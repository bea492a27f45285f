/** `npm run kafka-tests`: Apache Kafka's own integration tests, with Ottla in place of its servers. */
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { availableParallelism, tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { InvalidArgumentError, Option } from "commander";
import { requireMachine, spawnIsolated } from "../network/hosts/isolation.ts";
import { scriptCommand } from "../support/script-command.ts";
import { buildClassPath } from "./class-path.ts";
import type { PlayOptions } from "./play.ts";

const PLAY = fileURLToPath(new URL("play.js", import.meta.url));

const QUICK: readonly string[] = ["*RequestTest.*", "AuthorizerIntegrationTest.*"];

interface Options {
  readonly quick?: boolean;
  readonly only?: readonly string[];
  readonly kafka?: boolean;
  readonly jobs: number;
  readonly keep?: boolean;
  readonly report?: string;
}

async function main(): Promise<number> {
  const {
    jobs,
    kafka = false,
    keep,
    only = [],
    quick,
    report,
  } = scriptCommand("kafka-tests")
    .description("Run Apache Kafka's own integration tests against Ottla.")
    .addOption(new Option("--quick", "run about ten minutes of them").conflicts("only"))
    .option("--only <tests...>", "run these, each as Class.method; * is any text")
    .option("--kafka", "run them on Kafka's own brokers, as a control")
    .option("--jobs <count>", "tests that run at once", parseJobs, availableParallelism() + 1)
    .option("--keep", "keep the logs of listed failures, too")
    .option("--report <file>", "write the counts and failures to this file as JSON")
    .parse()
    .opts<Options>();
  requireMachine([
    ["javac", "-version"],
    ["mvn", "--version"],
  ]);
  const directory = mkdtempSync(join(tmpdir(), "ottla-kafka-tests-"));
  const options: PlayOptions = {
    classPath: await buildClassPath(directory, kafka),
    directory,
    only: quick ? QUICK : only,
    jobs,
    onKafka: kafka,
    report: report && resolve(report),
  };
  console.log(`The stack trace and the brokers' logs of each failure go to ${directory}/logs`);
  const [code] = await once(spawnIsolated([PLAY, JSON.stringify(options)]), "exit");
  if (code === 0 && !keep) rmSync(directory, { recursive: true, force: true });
  return code ?? 1;
}

function parseJobs(text: string): number {
  if (/^[1-9]\d?$/.test(text)) return Number(text);
  throw new InvalidArgumentError("It must be 1 to 99.");
}

process.exitCode = await main().catch((thrown: unknown) => {
  console.error(thrown instanceof Error ? thrown.message : thrown);
  return 1;
});
