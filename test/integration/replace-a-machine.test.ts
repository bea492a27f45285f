/** Runs the commands of the guide on a secure cluster. Each machine is a loopback address. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { eventually } from "../../tools/support/eventually.ts";
import { ottla, spawnCommand } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { WatchedProcess } from "../support/watched-process.ts";
import { textOf } from "../tidy/source-files.ts";

const PROFILE = "--profile security/ottla.json";
const commands = [...textOf("docs/replace-a-machine.md").matchAll(/^ {7}ottla (.*)/gm)].map(
  ([, line]) =>
    line!.replace(/([a-d])\.example\.com/g, (_, name) => `127.0.0.${" abcd".indexOf(name)}`),
);

test.runIf(process.platform === "linux")("the guide replaces a lost voter's machine", async () => {
  const cwd = mkdtempSync(join(tmpdir(), "ottla-replace-"));
  const machines = new Map<number, WatchedProcess>();
  onTestFinished(async () => {
    await Promise.all([...machines.values()].map((machine) => machine.stop()));
    rmSync(cwd, { recursive: true, maxRetries: 9 });
  });
  const run = (line: string, input = "") => ottla(line.split(" "), { cwd, input });
  const must = async (line: string, input = "") => {
    const result = await run(line, input);
    expect(result, line).toMatchObject({ code: 0 });
    return result.stdout;
  };
  const start = async (id: number) => {
    const config = `--config security/broker-${id}/broker.properties`;
    const words = `broker ${config} --set log.dirs=${join(cwd, `data-${id}`)}`.split(" ");
    machines.set(id, new WatchedProcess(spawnCommand(words, { cwd })));
    await eventually(
      `machine ${id} is ready`,
      async () => (await run(`health ${config}`)).code === 0,
    );
  };
  const [add, decommission, describe, canStop, remove] = commands as [string, ...string[]];

  const offset = await freeOffset();
  await must(`security init --hosts 127.0.0.1,127.0.0.2,127.0.0.3 --port-offset ${offset}`);
  await Promise.all([1, 2, 3].map(start));
  await must(`topic create orders --partitions 3 ${PROFILE}`);
  await must(`produce orders ${PROFILE}`, "before\n");
  await machines.get(3)!.stop();
  await expect.poll(() => must(describe!)).toContain("node 3 is missing");
  expect(await run(canStop!.replace("--wait 60", "--wait 1"))).toMatchObject({
    code: 3,
    stdout: expect.stringMatching(/no controller.*replace voter 3.*Topics: .*orders/s),
  });

  await must(add);
  await start(4);
  expect(await must(decommission!)).toMatch(/Voters: 1,2,3 -> 1,2,4.*no longer registered/s);
  await expect.poll(() => must(describe!)).not.toContain("Problems");
  expect(await must(canStop!)).toBe("Machine 127.0.0.1 (node 1) can stop now.\n");
  await must(remove!);

  await machines.get(1)!.stop();
  await must(`topic create later --replication-factor 2 ${PROFILE}`);
  await must(`produce orders ${PROFILE}`, "after\n");
  await start(1);
  expect(await must(`cluster voters ${PROFILE}`)).toBe("Voters: 1,2,4\n");
});
