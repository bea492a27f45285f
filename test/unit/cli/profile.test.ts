import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type ClusterOptions, withCluster } from "../../../src/cli/common.ts";
import { profilesPath } from "../../../src/cli/profile/profile-file.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { runProgram } from "../../../src/cli/root-command.ts";
import { brokerEnvironment } from "../../../src/main/environment.ts";
import { EXIT } from "../../../src/main/exit-codes.ts";

let directory: string;
let printed: string[];

const profile = (line: string): Promise<number> =>
  runProgram(makeProgram(), ["profile", ...line.split(" ")]);

async function selected(...words: readonly string[]): Promise<string> {
  const command = withCluster(new Command()).action(() => undefined);
  await command.parseAsync(words, { from: "user" });
  const { bootstrapServer, timeoutMs } = command.opts<ClusterOptions>();
  return `${bootstrapServer.join()} ${timeoutMs}`;
}

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "ottla-profile-"));
  vi.stubEnv("XDG_CONFIG_HOME", directory);
  vi.stubEnv("OTTLA_BOOTSTRAP_SERVERS", undefined);
  vi.stubEnv("OTTLA_PROFILE", undefined);
  printed = [];
  vi.spyOn(process.stderr, "write").mockReturnValue(true);
  vi.spyOn(process.stdout, "write").mockImplementation((text: unknown, then: unknown) => {
    printed.push(String(text));
    (then as () => void)();
    return true;
  });
  await profile("create a -b a:1 --timeout-ms 2000");
  await profile("create b -b b:1,b:2");
});

afterEach(async () => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  await rm(directory, { recursive: true });
});

it("prefers flags to the environment, and the environment to the current profile", async () => {
  expect(await selected()).toBe("127.0.0.1:9192 30000");
  await profile("use a");
  expect(await selected()).toBe("a:1 2000");
  expect(await selected("--timeout-ms", "3000")).toBe("a:1 3000");
  vi.stubEnv("OTTLA_PROFILE", "b");
  expect(await selected()).toBe("b:1,b:2 30000");
  vi.stubEnv("OTTLA_BOOTSTRAP_SERVERS", "env:1");
  expect(await selected()).toBe("env:1 30000");
  expect(await selected("--profile", "a")).toBe("a:1 2000");
  expect(await selected("--profile", "a", "-b", "flag:1")).toBe("flag:1 2000");
});

it("changes, lists, clears and deletes profiles", async () => {
  await profile("set a -b c:1");
  await profile("use a");
  await profile("delete b");
  await profile("list --output json");
  expect(printed.at(-1)).toBe(
    '{"name":"a","bootstrapServers":["c:1"],"timeoutMs":2000,"current":true}\n',
  );
  await profile("clear");
  expect(await selected()).toBe("127.0.0.1:9192 30000");
  await profile("use a");
  await profile("delete a");
  expect(await selected()).toBe("127.0.0.1:9192 30000");
});

it.each(["create a -b x:1", "create ../x -b x:1", "use constructor", "delete c", "set a"])(
  "refuses profile %s",
  async (line) => {
    expect(await profile(line)).toBe(EXIT.USAGE);
  },
);

it.each(["c", ""])("does not fall back to another cluster for --profile '%s'", async (name) => {
  await expect(selected("--profile", name)).rejects.toThrow("the profiles are a, b");
});

it("names the fault in a damaged file, which a given address does not need", async () => {
  await writeFile(profilesPath(), '{"profiles":{"a":{"bootstrapServers":["a"]}}}');
  await expect(selected()).rejects.toThrow("profiles.a.bootstrapServers is invalid");
  expect(await profile("create c -b c:1")).toBe(EXIT.USAGE);
  expect(await selected("-b", "flag:1")).toBe("flag:1 30000");
});

it("does not treat OTTLA_PROFILE as a broker setting", () => {
  expect(brokerEnvironment({ OTTLA_PROFILE: "a" }).ignored).toEqual([]);
});
