/** Reads of a table whose rows are on several instances. */
import { crc32 } from "node:zlib";
import { expect, test } from "vitest";
import { type Running, streamsScenario, summing } from "../../tools/sim/scenarios/streams/stage.ts";

const KEYS = Array.from({ length: 90 }, (_, at) => `truck-${at + 10}`);

test("pages continue on another instance and through a crash, whatever the partitioner", async () => {
  const { failure } = await streamsScenario("scan", "a scan", async (stage) => {
    await stage.create(4, "in");
    const records = KEYS.map((key) => ({ key, value: "1", partition: crc32(key) % 4 }));
    await stage.producer.sendBatch("in", records);
    const hosts = new Map<string, Running>();
    const fetch = (url: string) =>
      new Promise((resolve, reject) => {
        let status = 0;
        const response = {
          writeHead: (code) => (status = code),
          end: (body) => resolve({ status, text: async () => body }),
        };
        const host = hosts.get(new URL(url).hostname);
        if (host === undefined) reject(new Error("refused"));
        else void host.app.handler({ method: "GET", url }, response);
      });
    const [one, two] = ["one", "two"].map((name) => {
      hosts.set(name, stage.start(name, summing(), { advertisedUrl: `http://${name}`, fetch }));
      return hosts.get(name);
    });
    await stage.until(() => stage.output.length, KEYS.length);
    const running = ({ app }) => app.status().tasks.filter(({ state }) => state === "running");
    await stage.until(() => [one, two].map((each) => running(each).length), [2, 2]);

    const all = KEYS.map((key) => ({ key, value: 1 }));
    expect(await Array.fromAsync(two.app.query("sums").rows())).toEqual(all);
    expect(await Promise.all(KEYS.map((key) => one.get(key)))).toEqual(KEYS.map(() => 1));
    const first = await one.app.query("sums").page({ prefix: "truck-2", limit: 4 });
    hosts.delete("one");
    one.node.crash();
    const rest = await two.app.query("sums").page({ prefix: "truck-2", cursor: first.cursor });
    expect([...first.rows, ...rest.rows]).toEqual(all.slice(10, 20));
    expect(rest.cursor).toBeNull();
  }).run();
  expect(failure?.message).toBeUndefined();
});
