/** The drill's Java programs: the driver in clients/migration, and examples/kafka-streams. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../../src/adapters/system/package-root.ts";
import { KAFKA_VERSION } from "../../support/kafka-version.ts";
import { examplePath, installJars, installPom, JAVA, JAVAC } from "../jars.ts";
import { LongRun, run, STEP_MS } from "../programs.ts";
import type { SuiteContext } from "../suite.ts";

const COMPAT = join(PACKAGE_ROOT, "tools", "compat");
const EXAMPLE = "kafka-streams";
const RESTORER = "org.apache.kafka.streams.processor.internals.StoreChangelogReader";

/** The class paths, and a directory with the compiled classes. */
export type Java = Readonly<Record<"broker" | "driver" | "streams" | "directory", string>>;

export async function installJava(context: SuiteContext): Promise<Java> {
  const { cacheDirectory } = context;
  const directory = mkdtempSync(join(context.directory, "migration-"));
  const version = `-Dkafka.version=${KAFKA_VERSION}`;
  const broker = await installPom(join(COMPAT, "kafka-broker", "pom.xml"), cacheDirectory, version);
  const newest = await installJars(EXAMPLE, cacheDirectory);
  // Kafka 3 gets the Kafka Streams of its own release. The example does not run on Streams 2.
  const streams = KAFKA_VERSION.startsWith("3.")
    ? await installJars(EXAMPLE, cacheDirectory, version)
    : newest;
  const sources = join(COMPAT, "clients", "migration");
  const javac = [...JAVAC, "-cp", newest, "-sourcepath", sources];
  const files = [join(sources, "Driver.java"), examplePath(EXAMPLE, "WordCount.java")];
  await run([...javac, "-d", directory, ...files]);
  return {
    broker,
    directory,
    driver: `${newest}:${directory}`,
    streams: `${streams}:${directory}`,
  };
}

/** Codecs and RocksDB unpack libraries into the temporary directory, and a killed JVM leaves them. */
export function javaCommand(java: Java, program: Exclude<keyof Java, "directory">): string[] {
  return [...JAVA, `-Djava.io.tmpdir=${java.directory}`, "-cp", java[program]];
}

export interface Driver extends AsyncDisposable {
  /** Runs a command of Driver.java, and returns its summary. Rejects if a check fails. */
  ask(command: string): Promise<string>;
}

export function startDriver(java: Java, parameters: readonly string[]): Driver {
  let onReply: (line: string) => void = () => undefined;
  const command = [...javaCommand(java, "driver"), "Driver", ...parameters];
  const program = new LongRun(command, (line) => onReply(line), { isInteractive: true });
  return {
    ask: async (request) => {
      const timer = setTimeout(() => onReply(`no reply within ${STEP_MS} ms`), STEP_MS);
      const replied = new Promise<string>((resolve) => {
        onReply = resolve;
      });
      program.write(request);
      const reply = await Promise.race([replied, program.ended.then(() => "the driver ended")]);
      clearTimeout(timer);
      if (reply.startsWith("ok ")) return reply.slice("ok ".length);
      throw new Error(`${request}: ${reply}\nThe driver's log ends:\n${program.stderr}`);
    },
    [Symbol.asyncDispose]: () => program.kill(),
  };
}

/** Every start uses the same state directory. `log` gets its output. */
export function startWordCount(java: Java, servers: string, log: string[]): LongRun {
  const command = [
    ...javaCommand(java, "streams"),
    "-Dorg.slf4j.simpleLogger.logFile=System.out",
    `-Dorg.slf4j.simpleLogger.log.${RESTORER}=info`,
    "WordCount",
    `bootstrap.servers=${servers}`,
    "session.timeout.ms=6000",
    "heartbeat.interval.ms=500",
    "commit.interval.ms=500",
    "repartition.purge.interval.ms=1000",
  ];
  return new LongRun(command, (line) => log.push(line), { directory: java.directory });
}

/** How many records Kafka Streams read from each partition of its changelog. */
export function restoredCounts(log: readonly string[]): number[] {
  return log
    .flatMap((line) => /Finished restoring changelog .* of (\d+) records/.exec(line)?.[1] ?? [])
    .map(Number);
}
