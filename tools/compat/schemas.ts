/**
 * Registry clients read what the others wrote, in every format. Each program takes a job as JSON on
 * standard input, and prints a result for each of its tasks. A task with `data` is a read.
 */
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import {
  avroSerializer,
  jsonSchemaSerializer,
  protobufSerializer,
  type SchemaReference,
  SchemaRegistry,
  type SchemaType,
  schemaDeserializer,
} from "../../src/client/schema/index.ts";
import { SCHEMA_ID_HEADERS } from "../../src/schema/framing.ts";
import { eventually } from "../support/eventually.ts";
import { buildGoProgram } from "./go-clients.ts";
import { PROGRAMS } from "./program-client.ts";
import { LongRun, run } from "./programs.ts";
import { DESCRIPTORS, MONEY, ORDER, SCHEMAS } from "./schema-samples.ts";
import { check, difference, type Suite, type SuiteContext } from "./suite.ts";

const PYTHON_VERSION = "2.16.2";
const PROTOC_VERSION = "1.86.1";
const CONFLUENT_VERSION = "1.10.1";
const KAFKAJS_VERSION = "4.1.0";
const INSTALL_MS = 300_000;
export const SERIALIZERS = {
  AVRO: avroSerializer,
  JSON: jsonSchemaSerializer,
  PROTOBUF: protobufSerializer,
};

interface Task {
  readonly topic: string;
  readonly type: SchemaType;
  readonly schema: string;
  readonly references: readonly SchemaReference[] | undefined;
  /** Name the schema by its GUID, in a header. */
  readonly inHeader: boolean;
  /** Base64. */
  readonly data?: string;
  readonly header?: string;
}

interface Result extends Pick<Task, "data" | "header"> {
  readonly value?: unknown;
  readonly error?: string;
}

interface Client {
  readonly name: string;
  readonly perform: (url: string, tasks: readonly Task[]) => Promise<readonly Result[]>;
  readonly writes?: (task: Task) => boolean;
  readonly reads?: (task: Task) => boolean;
}

export function schemasSuite(notRun: (name: string, reason: unknown) => void): Suite {
  const name = "schema registry";
  return {
    name,
    install: async (context) => {
      const optional = <Found>(what: string, work: Promise<Found>) =>
        work.catch((thrown: unknown) => void notRun(`${name} with ${what}`, thrown));
      const [python, packages, go] = await Promise.all([
        optional("Python", installPython(context)),
        optional("JavaScript", installJavaScript(context)),
        optional("franz-go", buildGoProgram("schemas", context.directory)),
      ]);
      return async () => {
        await exchange(context, clientsOf(python, packages, go));
        if (python === undefined) return;
        await check(context, "examples/schemas", () => runExample(context, python));
      };
    },
  };
}

function clientsOf(
  python: string | undefined,
  packages: string | undefined,
  go: string | undefined,
): Client[] {
  const clients: Client[] = [{ name: "the SDK", perform: withSdk, writes: isPrefixed }];
  if (python !== undefined) {
    clients.push(program("Confluent's Python serializers", python, join(PROGRAMS, "schemas.py")));
  }
  if (packages !== undefined) {
    const node = [process.execPath, join(PROGRAMS, "schemas.mjs")];
    clients.push(program("Confluent's JavaScript serializers", ...node, "confluent", packages), {
      ...program("@kafkajs/confluent-schema-registry", ...node, "kafkajs", packages),
      // It omits Protobuf's message indexes, so its records are not in Confluent's wire format.
      writes: (task) => isPrefixed(task) && task.type !== "PROTOBUF",
      reads: isPrefixed,
    });
  }
  if (go !== undefined) {
    clients.push({ ...program("franz-go's sr", go), writes: isPrefixed, reads: isPrefixed });
  }
  return clients;
}

function isPrefixed({ inHeader }: Task): boolean {
  return !inHeader;
}

function program(name: string, ...command: readonly string[]): Client {
  return {
    name,
    perform: async (url, tasks) => {
      const input = JSON.stringify({ url, descriptors: DESCRIPTORS, value: ORDER, tasks });
      return JSON.parse((await run(command, { input })).stdout);
    },
  };
}

async function withSdk(url: string, tasks: readonly Task[]): Promise<readonly Result[]> {
  const registry = new SchemaRegistry({ url });
  const perform = async ({
    data,
    header,
    references,
    schema,
    topic,
    type,
  }: Task): Promise<Result> => {
    if (data === undefined) {
      const bytes = await SERIALIZERS[type](registry, { schema, references })(ORDER, { topic });
      return { data: (bytes as Buffer).toString("base64") };
    }
    const headers =
      header === undefined
        ? []
        : [{ key: SCHEMA_ID_HEADERS.value, value: Buffer.from(header, "base64") }];
    return {
      value: await schemaDeserializer(registry)(Buffer.from(data, "base64"), { topic, headers }),
    };
  };
  return await Promise.all(
    tasks.map((task) => perform(task).catch((thrown) => ({ error: String(thrown) }))),
  );
}

async function exchange(context: SuiteContext, clients: readonly Client[]): Promise<void> {
  const urls = context.brokerIds.map((id) => context.cluster.httpUrlOf(id));
  // Each client reads from another broker than it wrote to.
  const urlOf = (index: number) => urls[index % urls.length] as string;
  const registry = new SchemaRegistry({ url: urls });
  await registry.register("money.proto", MONEY);
  const all = SCHEMAS.flatMap(({ references, schema, schemaType: type }) =>
    [false, true].map(
      (inHeader): Task => ({ topic: `orders-${type}`, type, schema, references, inHeader }),
    ),
  );
  const written: (Task & { readonly writer: string })[] = [];
  const labelOf = (task: Task) => `${task.type}${task.inHeader ? " with a GUID header" : ""}`;
  const everyClient = (work: (client: Client, index: number) => Promise<void>) =>
    Promise.all(clients.map(work));

  await everyClient(({ name, perform, writes = () => true }, index) => {
    const tasks = all.filter(writes);
    const types = [...new Set(tasks.map(({ type }) => type))].join(", ");
    return check(context, `${name}: writing ${types}`, async () => {
      const results = await perform(urlOf(index), tasks);
      return tasks.flatMap((task, at) => {
        const result = results[at];
        if (result?.data === undefined) return [`${labelOf(task)}: ${result?.error}`];
        if (task.inHeader && result.header === undefined) return [`${labelOf(task)}: no header`];
        written.push({ ...task, ...result, writer: name });
        return [];
      });
    });
  });
  await check(context, "every client's spelling of a schema is one version", async () => {
    const subjects = ["money.proto", ...new Set(all.map(({ topic }) => `${topic}-value`))];
    const versions = await Promise.all(subjects.map((subject) => registry.versions(subject)));
    return subjects.flatMap((subject, at) =>
      versions[at]?.length === 1 ? [] : [`${subject} has versions ${versions[at]}`],
    );
  });
  await everyClient(({ name, perform, reads = () => true }, index) => {
    const tasks = written.filter(reads);
    return check(context, `${name}: reading ${tasks.length} records of all writers`, async () => {
      const results = await perform(urlOf(index + 1), tasks);
      return tasks.flatMap((task, at) =>
        isDeepStrictEqual(results[at]?.value, ORDER)
          ? []
          : [`${labelOf(task)} from ${task.writer}: ${JSON.stringify(results[at])}`],
      );
    });
  });
}

async function runExample(context: SuiteContext, python: string): Promise<readonly string[]> {
  const directory = join(PACKAGE_ROOT, "examples", "schemas");
  const environment = {
    BOOTSTRAP_SERVERS: context.kafkaServers,
    OTTLA_BOOTSTRAP_SERVERS: context.bootstrapServers.join(","),
    OTTLA_REGISTRY_URL: context.cluster.httpUrl,
  };
  await context.admin.createTopics([{ name: "payments", partitions: 1 }]);
  const lines: string[] = [];
  const consumer = new LongRun([process.execPath, "consumer.ts"], (line) => lines.push(line), {
    environment,
    directory,
  });
  try {
    const produce = (version: string) =>
      run([python, "producer.py", version], { environment, directory });
    await produce("1");
    await produce("2");
    const refusal = await produce("3").then(() => "it succeeded", String);
    if (!refusal.includes("payer"))
      return [`version 3 must be refused for its field payer: ${refusal}`];
    await eventually("the consumer prints two lines", () => lines.length >= 2, 30_000);
    return difference("the consumer", lines, ["payment-1: 4.50 EUR", "payment-2: 12.00 USD"]);
  } finally {
    await consumer.stop("SIGINT");
  }
}

export async function installPython({ cacheDirectory }: SuiteContext): Promise<string> {
  const directory = join(
    cacheDirectory,
    `confluent-serializers-${PYTHON_VERSION}-${PROTOC_VERSION}`,
  );
  const python = join(directory, "bin", "python");
  await once(directory, async () => {
    await run(["python3", "-m", "venv", "--clear", directory], { timeoutMs: INSTALL_MS });
    const packages = [
      `confluent-kafka[avro,json,protobuf,schemaregistry]==${PYTHON_VERSION}`,
      `grpcio-tools==${PROTOC_VERSION}`,
    ];
    await run([python, "-m", "pip", "install", "--quiet", ...packages], { timeoutMs: INSTALL_MS });
  });
  return python;
}

async function installJavaScript({ cacheDirectory }: SuiteContext): Promise<string> {
  const directory = join(
    cacheDirectory,
    `registry-clients-${CONFLUENT_VERSION}-${KAFKAJS_VERSION}`,
  );
  await once(directory, async () => {
    writeFileSync(join(directory, "package.json"), JSON.stringify({ private: true }));
    const install = ["npm", "install", "--ignore-scripts", "--no-audit", "--no-fund"];
    const packages = [
      `@confluentinc/schemaregistry@${CONFLUENT_VERSION}`,
      `@kafkajs/confluent-schema-registry@${KAFKAJS_VERSION}`,
      "@bufbuild/protobuf@2",
    ];
    await run([...install, ...packages], { directory, timeoutMs: INSTALL_MS });
  });
  return directory;
}

async function once(directory: string, install: () => Promise<void>): Promise<void> {
  const done = join(directory, "done");
  if (existsSync(done)) return;
  mkdirSync(directory, { recursive: true });
  await install();
  writeFileSync(done, "");
}
