/**
 * A property test of the SDK against Confluent's Python serializers, with generated schemas and values.
 * Each side registers its own spelling of a schema, and must read exactly what the other wrote.
 */
import { join } from "node:path";
import { inspect, isDeepStrictEqual } from "node:util";
import { SchemaRegistry, schemaDeserializer } from "../../src/client/schema/index.ts";
import { Prng } from "../../src/core/base/prng.ts";
import { avroSchema } from "./generated-schemas/avro.ts";
import { jsonSchema } from "./generated-schemas/json.ts";
import { protobufSchema } from "./generated-schemas/protobuf.ts";
import { type GeneratedSchema, times } from "./generated-schemas/samples.ts";
import { PROGRAMS } from "./program-client.ts";
import { run } from "./programs.ts";
import { installPython, SERIALIZERS } from "./schemas.ts";
import { check, type Suite, type SuiteContext } from "./suite.ts";

const SCHEMAS_PER_FORMAT = 40;
const GENERATORS = { AVRO: avroSchema, JSON: jsonSchema, PROTOBUF: protobufSchema };

type Task = GeneratedSchema["samples"][number] &
  Pick<GeneratedSchema, "type" | "schema"> & {
    /** Counts the schemas of a format. */
    readonly index: number;
    /** A record for Python to read, in base64. Without it, Python writes one. */
    readonly data?: string;
  };

interface Result {
  readonly data?: string;
  readonly error?: string;
}

export const schemaRoundTrips: Suite = {
  name: "schema round trips",
  install: async (context) => {
    const python = await installPython(context);
    const seed = Number(process.env["SEED"] ?? 1);
    return async () => {
      await Promise.all(
        Object.entries(GENERATORS).map(([type, generate]) => {
          const random = new Prng(seed).fork(type);
          const tasks = times(SCHEMAS_PER_FORMAT, (index) => {
            const { samples, ...schema } = generate(random, index);
            return samples.map((sample): Task => ({ index, ...schema, ...sample }));
          }).flat();
          const name = `${tasks.length} ${type} values of ${SCHEMAS_PER_FORMAT} schemas, seed ${seed}`;
          return check(context, name, () => roundTrips(context, python, tasks));
        }),
      );
    };
  },
};

async function roundTrips(
  { cluster, directory }: SuiteContext,
  python: string,
  tasks: readonly Task[],
): Promise<string[]> {
  const url = cluster.httpUrl;
  const registry = new SchemaRegistry({ url });
  const problems: string[] = [];
  const report = ({ index, schema, sdk }: Task, problem: unknown): void => {
    problems.push(
      `schema ${index}: ${problem}\nvalue: ${inspect(sdk, { depth: null })}\n${schema}`,
    );
  };
  const inPython = async (chosen: readonly Task[]): Promise<readonly Result[]> => {
    const input = JSON.stringify({ url, tasks: chosen.map(({ sdk: _, ...task }) => task) });
    const command = [python, join(PROGRAMS, "schema-round-trips.py")];
    return JSON.parse((await run(command, { directory, input })).stdout);
  };

  const fromPython = await inPython(tasks);
  const toPython: Task[] = [];
  for (const [at, task] of tasks.entries()) {
    const { index, messageName, schema, sdk, type } = task;
    const context = { topic: `sdk-${type}-${index}` };
    const write = async (value: unknown, options: object): Promise<Buffer> =>
      (await SERIALIZERS[type](registry, { ...options, ...(messageName && { messageName }) })(
        value,
        context,
      )) as Buffer;
    const read = async (bytes: Buffer, writer: string): Promise<unknown> => {
      const value = await schemaDeserializer(registry)(bytes, context);
      if (isDeepStrictEqual(value, sdk)) return value;
      throw new Error(`the SDK reads ${writer} record as ${inspect(value, { depth: null })}`);
    };
    try {
      const { data, error } = fromPython[at]!;
      if (data === undefined) throw new Error(`Python cannot write it: ${error}`);
      const theirs = Buffer.from(data, "base64");
      const again = await write(await read(theirs, "Python's"), {
        useSchemaId: theirs.readInt32BE(1),
      });
      const ours = await write(sdk, { schema });
      await read(ours, "its own");
      // Python refuses a record with nothing after the schema id, even one that it wrote.
      if ([theirs, ours, again].every(({ length }) => length === 5)) continue;
      for (const bytes of [ours, again]) toPython.push({ ...task, data: bytes.toString("base64") });
    } catch (thrown) {
      report(task, thrown);
    }
  }
  for (const [at, { error }] of (await inPython(toPython)).entries()) {
    if (error !== undefined) report(toPython[at]!, `Python reading the SDK's record: ${error}`);
  }
  return problems;
}
