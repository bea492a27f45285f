/** The types of the built package, for a program whose `tsconfig.json` is as the compiler makes it. */
import { execFile } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";

const ENTRY = JSON.stringify(join(PACKAGE_ROOT, "dist", "client", "index.js"));

/** Returns the compiler's errors. */
async function compile(program: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), "ottla-types-"));
  const compilerOptions = {
    module: "nodenext",
    target: "esnext",
    types: [],
    strict: true,
    skipLibCheck: true,
    noEmit: true,
  };
  await writeFile(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  await writeFile(join(directory, "program.mts"), program);
  const tsc = join(PACKAGE_ROOT, "node_modules", "typescript", "bin", "tsc");
  const said = await promisify(execFile)(process.execPath, [tsc, "-p", directory]).then(
    ({ stdout }) => stdout,
    (failed: { readonly stdout: string }) => failed.stdout,
  );
  await rm(directory, { recursive: true });
  return said;
}

it("say that messages bring Buffers", async () => {
  const program = `
    import { Consumer } from ${ENTRY};
    for await (const { value } of new Consumer({ bootstrapServers: "127.0.0.1:9192" })) {
      value?.readUInt8(0);
      // @ts-expect-error It has what a Buffer has, and not anything.
      value?.anything();
    }
  `;
  expect(await compile(program)).toBe("");
});

it("let a program call the serializers in its options, and declare async ones", async () => {
  const program = `
    import type * as sdk from ${ENTRY};
    import { Consumer, Producer } from ${ENTRY};
    const bootstrapServers = "127.0.0.1:9192";

    declare const producing: sdk.ProducerOptions<string, Date>;
    declare const consuming: sdk.ConsumerOptions<string, Date>;
    const bytes: sdk.Bytes = producing.valueSerializer(new Date(), { topic: "t" });
    const date: Date = consuming.valueDeserializer(null, { topic: "t" });
    const produce = <K, V>(all: sdk.ProducerOptions<K, V>): Producer<K, V> => new Producer(all);
    const consume = <K, V>(all: sdk.ConsumerOptions<K, V>): Consumer<K, V> => new Consumer(all);

    const writing: sdk.AsyncProducerOptions<string, Date> = {
      bootstrapServers,
      valueSerializer: async (date, { headers }) => date.toJSON() + headers.length,
    };
    const producer: Producer<string, Date> = new Producer(writing);
    const reading = new Consumer({ bootstrapServers, valueDeserializer: async () => new Date() });
    for await (const { value } of reading) value.getTime();
  `;
  expect(await compile(program)).toBe("");
});
