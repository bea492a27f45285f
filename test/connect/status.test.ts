/** What a running `ottla connect` shows of itself, and how it ends. */
import { expect, it } from "vitest";
import type { ConnectorPage } from "../../src/api/http/v1/connectors-contract.ts";
import { jsonLines, ottla } from "../support/cli.ts";
import type { WatchedProcess } from "../support/watched-process.ts";
import { newCase, useWorld } from "./support.ts";

const world = useWorld();

async function newSource() {
  const own = await newCase(world);
  const { name, url } = own;
  await own.sql(
    "CREATE TABLE t (id int PRIMARY KEY); ALTER TABLE t REPLICA IDENTITY FULL; INSERT INTO t SELECT generate_series(1, 50)",
  );
  own.write({ fromPostgres: [{ name, url, tables: ["t"] }] });
  const status = async () => {
    const response = await fetch(`${world.cluster.httpUrl}/api/v1/connectors?search=${name}`);
    return ((await response.json()) as ConnectorPage).connectors.find((each) => each.name === name);
  };
  return { ...own, status };
}

const addressOf = (copy: WatchedProcess) => /metrics are at (\S+)/.exec(copy.stderr)?.[1] ?? "";
const metricsOf = async (copy: WatchedProcess) => await (await fetch(addressOf(copy))).text();
const follows = (copy: WatchedProcess) =>
  copy.until("it follows the changes", () => copy.stderr.includes("following the changes"));

it("shows two copies that start with no options, in the API, the command and the metrics", async () => {
  const { command, name, start, status } = await newSource();
  const active = start();
  await follows(active);
  const standby = start();
  await expect.poll(status).toMatchObject({
    type: "fromPostgres",
    state: "running",
    error: null,
    recordsCount: 50,
    lagMs: expect.any(Number),
    lagRecords: null,
    slotBytes: expect.any(Number),
    copies: [{ state: "running" }, { state: "standby" }],
  });
  const { stdout } = await command("status", name);
  expect(stdout).toMatch(
    RegExp(`^${name} +fromPostgres +running +2 +\\d+ s +\\S+B +50 +0 +\\d+ s$`, "m"),
  );
  expect(stdout).toMatch(/^\w{8} +\S+ +standby +-$/m);
  const [line] = jsonLines((await command("status", "--output", "json")).stdout);
  expect(Object.keys(line!)).toEqual(Object.keys((await status())!));

  const labels = `connector="${name}",type="fromPostgres"`;
  expect(addressOf(active)).toMatch(/^http:\/\/127\.0\.0\.1:/);
  const [working, waiting] = [await metricsOf(active), await metricsOf(standby)];
  expect(working).toContain(`ottla_connector_records_total{${labels}} 50\n`);
  expect(working).toContain(`ottla_connector_slot_bytes{${labels}} `);
  expect(waiting).toContain(`ottla_connector_state{${labels},state="standby"} 1\n`);
  expect(waiting).not.toMatch(/^ottla_connector_(slot|lag)/m);

  const taken = start(["--metrics-port", new URL(addressOf(active)).port]);
  await expect.poll(() => taken.child.exitCode).toBe(2);
  expect(taken.stderr).toContain("choose another --metrics-host or --metrics-port");

  expect([await standby.stop("SIGTERM"), await active.stop("SIGTERM")]).toEqual([0, 0]);
  expect(await status()).toMatchObject({
    state: "not-running",
    error: null,
    warnings: [],
    copies: [],
  });
});

it("keeps the error that stopped it, until its status topic is deleted", async () => {
  const { command, file, name, url, write } = await newSource();
  write({ fromPostgres: [{ name, url, tables: ["missing"] }] });
  expect((await command(file)).code).toBe(3);
  const { stdout } = await command("status", name);
  expect(stdout).toMatch(/ not-running +0 +unknown +unknown /);
  expect(stdout).toContain(`${name}: error: the table "public"."missing" does not exist`);
  await world.admin.deleteTopics([`connect.${name}.status`]);
  expect((await command("status", name)).stderr).toContain(
    `no connector named ${name} has reported`,
  );
});

it("loads no library of the connectors to show their status", async () => {
  const { file } = await newSource();
  const loads = async (...words: string[]) => {
    const line = ["connect", ...words, "-b", world.cluster.bootstrapServers.join()];
    const { code, stderr } = await ottla(line, { environment: { NODE_DEBUG: "module" } });
    return [code, /node_modules.(pg|hyparquet)\b/.test(stderr)];
  };
  expect(await loads("status")).toEqual([0, false]);
  expect(await loads(file, "--check")).toEqual([0, true]);
});

it("creates its status topic again, if that is deleted while it runs", async () => {
  const { name, start, status } = await newSource();
  start();
  await expect.poll(status).toMatchObject({ state: "running" });
  await world.admin.deleteTopics([`connect.${name}.status`]);
  await expect.poll(status).toMatchObject({ state: "running" });
});

it("shows an outage of the database, and ends during it", async () => {
  const { start, status } = await newSource();
  const copy = start();
  await follows(copy);
  await world.postgres.stop();
  try {
    await expect.poll(status).toMatchObject({
      state: "retrying",
      error: expect.stringContaining("cannot connect to PostgreSQL"),
      lagMs: null,
      slotBytes: null,
    });
    expect(await metricsOf(copy)).toMatch(/^ottla_connector_errors_total\S+ [1-9]/m);
    expect(await copy.stop("SIGTERM")).toBe(0);
  } finally {
    await world.postgres.start();
  }
});

it("outlasts an outage of the brokers, and ends during one", async () => {
  const { sql, start, status } = await newSource();
  const [id] = world.cluster.brokerIds;
  const [stays, ends] = [start(), start()];
  await expect.poll(status).toMatchObject({ recordsCount: 50, copies: [{}, {}] });
  await world.cluster.killBroker(id!);
  // Its calls to the brokers would wait for longer than this test does.
  const late = start(["--timeout-ms", "600000"]);
  await sql("INSERT INTO t VALUES (51)");
  await stays.until("a report fails", () => stays.stderr.includes("cannot report its status"));
  await late.until("it has started", () => addressOf(late) !== "");
  expect(await Promise.all([ends.stop("SIGTERM"), late.stop("SIGTERM")])).toEqual([0, 0]);
  await world.cluster.startBroker(id!);
  await expect.poll(status).toMatchObject({ state: "running", copies: [{}] });
});
