import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { afterAll, afterEach, expect, test, vi } from "vitest";
import { type ClusterOptions, withCluster } from "../../../src/cli/common.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-credentials-"));
const profile = join(directory, "profile.json");
const auth = { username: "alice", passwordFile: "password" };
writeFileSync(
  profile,
  JSON.stringify({ bootstrapServers: ["a:1"], tls: { caFile: "ca.pem" }, auth }),
);
writeFileSync(join(directory, "password"), "\uFEFF from file \r\n");
afterEach(() => vi.unstubAllEnvs());
afterAll(() => rmSync(directory, { recursive: true }));

async function securityWith(words: string[], variables: Record<string, string> = {}) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const command = withCluster(new Command()).action(() => undefined);
  await command.parseAsync(words, { from: "user" });
  return command.opts<ClusterOptions>().security;
}

test("--profile comes before the environment, and its paths are relative to its file", async () => {
  expect(await securityWith(["--profile", profile], { OTTLA_PASSWORD: "other" })).toEqual({
    tls: { caFile: join(directory, "ca.pem") },
    auth: { username: "alice", password: " from file " },
  });
});

test("the environment comes before OTTLA_PROFILE", async () => {
  const variables = { OTTLA_PROFILE: profile, OTTLA_TOKEN: "t", OTTLA_TLS: "false" };
  expect(await securityWith([], variables)).toEqual({ auth: { token: "t" } });
});

test("a profile's password goes to no other cluster, and serves no other user", async () => {
  expect(await securityWith(["-b", "b:1"], { OTTLA_PROFILE: profile })).toEqual({});
  await expect(securityWith(["--username", "bob"])).rejects.toThrow(/password is needed/);
});

test("a password in place of its file is not printed", async () => {
  const words = ["-b", "b:1", "--username", "bob", "--password-file", "hunter2"];
  await expect(securityWith(words)).rejects.toThrow(
    /^the password file cannot be read: ENOENT: no such file or directory$/,
  );
});
