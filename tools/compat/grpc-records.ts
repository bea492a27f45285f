/** The gRPC service Records: examples/grpc and grpcurl share a group with a Kafka client, kcat. */
import { createHash } from "node:crypto";
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { Producer } from "../../src/client/index.ts";
import { eventually } from "../support/eventually.ts";
import { LongRun, run } from "./programs.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

/** The examples have these names in their source. */
const TOPIC = "greetings";
const GROUP = "greeters";
const PARTITIONS = 4;
const RECORDS = 40;
const WITHIN_MS = 60_000;
const INSTALL_MS = 300_000;
/** Where Go's own installer puts it, which is not on every PATH. */
const GO_DIRECTORY = "/usr/local/go/bin";

/** A program that sends `Hello from <name>`, joins the group and prints what it receives. */
interface Member {
  readonly name: string;
  readonly command: readonly string[];
  /** Sends the greeting, if `command` does not. */
  readonly greet?: () => Promise<unknown>;
  /** Returns the value that a line of its output shows. Default: the line. */
  readonly valueIn?: (line: string) => string | undefined;
}

export function recordsSuite(notRun: (name: string, reason: unknown) => void): Suite {
  const name = "gRPC Records";
  return {
    name,
    install: async (context) => {
      await run(["kcat", "-V"]);
      const members: Member[] = [];
      for (const [language, install] of Object.entries({ python, go, grpcurl })) {
        await install(context).then(
          (member) => members.push(member),
          (thrown: unknown) => notRun(`${name} with ${language}`, thrown),
        );
      }
      const names = members.map((member) => member.name).join(", ");
      return async () => {
        if (members.length === 0) return;
        await check(context, `${name}: ${names} share a group with kcat`, () =>
          shareGroup(context, members),
        );
      };
    },
  };
}

async function python(context: SuiteContext): Promise<Member> {
  const { example, interpreter } = await generate(context, "python");
  return { name: "Python", command: [interpreter, join(example, "records.py")] };
}

async function go(context: SuiteContext): Promise<Member> {
  const { example, options } = await generate(context, "go");
  const program = join(example, "records");
  await run(["go", "build", "-mod=readonly", "-o", program, "."], options);
  return { name: "Go", command: [program] };
}

async function grpcurl({ bootstrapServers }: SuiteContext): Promise<Member> {
  await run(["grpcurl", "-version"]);
  const address = bootstrapServers.at(-1) as string;
  const call = (method: string, request: object) => [
    ...["grpcurl", "-plaintext", "-d", JSON.stringify(request)],
    ...[address, `ottla.v1.Records/${method}`],
  ];
  const start = { group_id: GROUP, topics: [TOPIC], from_beginning: true, auto_acknowledge: true };
  const records = [{ value: btoa("Hello from grpcurl") }];
  return {
    name: "grpcurl",
    command: call("Subscribe", { start }),
    greet: () => run(call("Send", { topic: TOPIC, records })),
    valueIn: (line) => {
      const base64 = /"value": "(.*)"/.exec(line)?.[1];
      return base64 === undefined ? undefined : atob(base64);
    },
  };
}

/** Generates the stubs with the documented command, in a copy of the example. */
async function generate({ cacheDirectory, directory }: SuiteContext, language: string) {
  for (const path of ["examples/grpc", "proto/ottla/v1"]) {
    cpSync(join(PACKAGE_ROOT, path), join(directory, path), { recursive: true });
  }
  const example = join(directory, "examples/grpc");
  const requirements = join(example, "requirements.txt");
  const hash = createHash("sha256").update(readFileSync(requirements)).digest("hex");
  const venv = join(cacheDirectory, `grpcio-${hash.slice(0, 12)}`);
  const interpreter = join(venv, "bin", "python");
  const environment = { PYTHON: interpreter, PATH: `${process.env["PATH"]}:${GO_DIRECTORY}` };
  const options = { directory: example, environment, timeoutMs: INSTALL_MS };
  if (!existsSync(join(venv, "installed"))) {
    await run(["python3", "-m", "venv", "--clear", venv], options);
    await run([interpreter, "-m", "pip", "install", "--quiet", "-r", requirements], options);
    writeFileSync(join(venv, "installed"), "");
  }
  await run(["sh", "generate.sh", language], options);
  return { example, interpreter, options };
}

async function shareGroup(
  { admin, bootstrapServers, judge, kafkaServers }: SuiteContext,
  members: readonly Member[],
): Promise<readonly string[]> {
  await admin.createTopics([{ name: TOPIC, partitions: PARTITIONS, replicationFactor: 3 }]);
  await judge.leaders(TOPIC);
  for (const { greet } of members) await greet?.();
  const settings = ["-X", "auto.offset.reset=earliest", "-X", "auto.commit.interval.ms=200"];
  const kcat: Member = {
    name: "kcat",
    command: ["kcat", "-b", kafkaServers, "-u", "-q", ...settings, "-G", GROUP, TOPIC],
  };
  const running = [...members, kcat].map(({ command, name, valueIn = (line) => line }, index) => {
    const values: string[] = [];
    const address = bootstrapServers[index % bootstrapServers.length] as string;
    const onLine = (line: string) => values.push(...[valueIn(line) ?? []].flat());
    const environment = { OTTLA_BOOTSTRAP_SERVERS: address };
    return { name, values, program: new LongRun(command, onLine, { environment }) };
  });
  try {
    const isShared = async (): Promise<boolean> => {
      const [group] = await admin.describeGroups([GROUP]).catch(() => []);
      const owners = group?.members.filter(({ assignment }) => assignment.length > 0);
      return group?.state === "Stable" && owners?.length === running.length;
    };
    await eventually("every member has a partition", isShared, WITHIN_MS);
    const sent = Array.from({ length: RECORDS }, (_, index) => `record ${index}`);
    await using producer = new Producer({ bootstrapServers });
    await Promise.all(
      sent.map((value, at) => producer.send({ topic: TOPIC, partition: at % PARTITIONS, value })),
    );
    const expected = [...members.map(({ name }) => `Hello from ${name}`), ...sent];
    const received = () => running.flatMap(({ values }) => values);
    const hasAll = () => expected.every((value) => received().includes(value));
    await eventually("every record is received", hasAll, WITHIN_MS);
    const isCommitted = async (): Promise<boolean> => {
      const offsets = await admin.listGroupOffsets(GROUP);
      return offsets.reduce((sum, { offset }) => sum + (offset ?? 0), 0) === expected.length;
    };
    await eventually("every record is committed", isCommitted, WITHIN_MS);
    // A greeting may be repeated, because it was sent while the group was rebalancing.
    const isNumbered = (value: string) => value.startsWith("record ");
    const numbered = received()
      .filter(isNumbered)
      .sort(new Intl.Collator("en", { numeric: true }).compare);
    return [
      ...difference("the group", numbered, sent),
      ...running
        .filter(({ values }) => !values.some(isNumbered))
        .map(({ name }) => `${name} received no record`),
    ];
  } catch (thrown) {
    return [String(thrown), ...running.map(({ name, program }) => `${name}: ${program.stderr}`)];
  } finally {
    await Promise.all(running.map(({ program }) => program.kill()));
  }
}
