/** Brokers under a low hard limit on file descriptors. */
import { expect, test } from "vitest";
import { run } from "../../tools/compat/programs.ts";
import { ROOT } from "../tidy/source-files.ts";

async function underLimit(limit: number, script: string): Promise<string> {
  const node = [process.execPath, "--input-type=module", "--eval", script];
  const shell = ["sh", "-c", `ulimit -n ${limit} && exec "$@"`, "sh"];
  return (await run([...shell, ...node], { directory: ROOT })).stdout.trim();
}

const onPosix = test.runIf(process.platform !== "win32");

onPosix("256 descriptors serve 100 partitions, also after a crash", async () => {
  const script = `
    import { Consumer, Producer } from "ottla";
    import { startCluster } from "ottla/testing";
    const cluster = await startCluster({ brokers: 1, topics: [{ name: "wide", partitions: 100 }] });
    const places = Array.from({ length: 100 }, (_, partition) => ({ topic: "wide", partition }));
    const producer = new Producer(cluster.clientOptions);
    const write = () => Promise.all(places.map((each) => producer.send({ ...each, value: "x".repeat(70_000) })));
    await write();
    await cluster.killBroker(1);
    await cluster.startBroker(1);
    await write();
    const consumer = new Consumer(cluster.clientOptions);
    await consumer.assign(places.map((each) => ({ ...each, offset: "beginning" })));
    let count = 0;
    for await (const _ of consumer) if (++count === 200) break;
    await Promise.all([producer.close(), consumer.close()]);
    await cluster.stopBroker(1);
    console.log(cluster.logOf(1).match(/.*too many open files.*/i)?.[0] ?? count + " records");
    await cluster.stop();`;
  expect(await underLimit(256, script)).toBe("200 records");
});

onPosix("a broker names a limit that is too low", async () => {
  const script = `
    import { createRequire } from "node:module";
    const { startCluster } = createRequire(import.meta.url)("ottla/testing");
    await startCluster({ brokers: 1 }).catch(({ code, message }) => console.log(code, message));`;
  expect(await underLimit(100, script)).toMatch(/^NOT_ENOUGH_OPEN_FILES .*is 100; .* at least 128/);
});

onPosix("the limit is found without /proc", async () => {
  const script = `
    import fs from "node:fs";
    import { syncBuiltinESMExports } from "node:module";
    import { openFilesLimit } from "./dist/adapters/system/open-files.js";
    fs.readFileSync = () => { throw new Error("ENOENT"); };
    syncBuiltinESMExports();
    console.log(String(openFilesLimit()));`;
  expect(await underLimit(300, script)).toBe("300");
});
