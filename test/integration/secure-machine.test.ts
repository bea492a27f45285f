/** Runs the manual's steps for systemd, a rolling restart and Prometheus on a secure machine. */
import { execFile } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { FIRST_HTTP_PORT } from "../../src/main/local-cluster.ts";
import { spawnCommand } from "../support/cli.ts";
import { freeOffset } from "../support/free-offset.ts";
import { httpsStatus } from "../support/https.ts";
import { IS_POSIX } from "../support/platform.ts";
import { WatchedProcess } from "../support/watched-process.ts";
import { ROOT, textOf } from "../tidy/source-files.ts";

const root = mkdtempSync(join(tmpdir(), "ottla-secure-machine-"));
const local = (text: string): string => text.replace(/\/(?:etc|var)\//g, `${root}$&`);
let service: WatchedProcess | undefined;

async function shell(script: string): Promise<string> {
  const command = `ottla() { "${process.execPath}" "${join(ROOT, "dist/cli/main.js")}" "$@"; }`;
  const options = { cwd: root, env: { PATH: process.env["PATH"] }, timeout: 120_000 };
  return (await promisify(execFile)("sh", ["-ec", `${command}\n${local(script)}`], options)).stdout;
}

function stepsIn(page: string, start: string): string {
  const lines = textOf(page).split("\n");
  const steps = lines.filter((line) => line.startsWith(`    ${start}`));
  expect(steps, `${page} has "${start}"`).not.toEqual([]);
  return steps.join("\n");
}

/** Does what `systemctl restart` does with the unit. */
async function restart(): Promise<void> {
  await service?.stop();
  const unit = local(textOf("deploy/systemd/ottla.service"));
  const wordsOf = (key: string): string[] => RegExp(`^${key}=(.*)`, "m").exec(unit)![1]!.split(" ");
  const variables = [...wordsOf("Environment"), "OTTLA_PROCESSES=2"];
  const environment = Object.fromEntries(variables.map((each) => each.split("=")));
  service = new WatchedProcess(spawnCommand(wordsOf("ExecStart").slice(1), { environment }));
}

afterAll(async () => {
  await service?.stop();
  rmSync(root, { recursive: true });
});

describe.runIf(IS_POSIX)("a machine from ottla security init", () => {
  let portOffset: number;

  it("starts from the systemd unit, and ends the loop of a rolling restart", async () => {
    portOffset = await freeOffset();
    await shell(
      `ottla security init --hosts localhost --processes 2 --install-directory /etc/ottla --port-offset ${portOffset}`,
    );
    mkdirSync(local("/var/lib/ottla"), { recursive: true });
    cpSync(join(root, "security/broker-1"), local("/etc/ottla/broker-1"), { recursive: true });
    await shell(stepsIn("docs/deployment.md", "ln -s"));
    const loop = stepsIn("docs/machines.md", "until ");
    await restart();
    expect(await shell(loop)).toBe("ok\n");
    await shell("ottla topic create orders --replication-factor 2 --profile security/ottla.json");
    await restart();
    expect(await shell(loop)).toBe("ok\n");
    expect(await shell(stepsIn("docs/deployment.md", "ottla health"))).toBe("ok\n");
  });

  it("serves its metrics to the user of prometheus.secure.yml", async () => {
    await shell(stepsIn("docs/security.md", "ottla user create prometheus"));
    const [job] = parse(textOf("deploy/prometheus/prometheus.secure.yml")).scrape_configs;
    const url = `${job.scheme}://localhost:${FIRST_HTTP_PORT + portOffset}/metrics?scope=${job.params.scope}`;
    const password = readFileSync(join(root, "prometheus.password"), "utf8").trim();
    const login = { username: job.basic_auth.username, password };
    const scrape = () => httpsStatus(url, join(root, "security/ca.crt"), login);
    await expect.poll(scrape).toBe(403);
    await shell(stepsIn("docs/security.md", "ottla acl add --user prometheus"));
    await expect.poll(scrape).toBe(200);
    expect(textOf("docs/security.md")).toContain("prometheus.secure.yml");
  });

  it("has the cluster refuse a removed broker, or says how to", async () => {
    const addAndRemove = `ottla security add-broker 127.0.0.2
ottla security remove-broker 127.0.0.2 2>&1`;
    expect(await shell(addAndRemove)).toContain("now refuses its certificate");
    const settings = await shell("ottla config describe --cluster --profile security/ottla.json");
    expect(settings).toMatch(/inter.broker.removed.ids.* 2,1002/);
    await service?.stop();
    expect(await shell(addAndRemove)).toMatch(
      /not revoked.*--append inter.broker.removed.ids=3,1003/s,
    );
  });
});
