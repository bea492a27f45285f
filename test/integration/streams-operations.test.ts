/** `ottla streams list|describe|kept|redrive|discard` and their routes, also during an outage. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { Application, KeptPage } from "../../src/api/http/v1/streams-contract.ts";
import { Admin, Producer } from "../../src/client/index.ts";
import { discardKeptRecords, Streams } from "../../src/streams/index.ts";
import { type Cluster, startCluster } from "../../src/testing/index.ts";
import { summing } from "../../tools/sim/scenarios/streams/stage.ts";
import { eventually } from "../../tools/support/eventually.ts";
import { keep } from "../../tools/support/kept-records.ts";
import { ottla } from "../support/cli.ts";
import { callApi } from "../support/http-api.ts";

let cluster: Cluster;
let app: Streams;

const streams = (...words: string[]) =>
  ottla(["streams", ...words, "--bootstrap-server", cluster.bootstrapServers.join()]);
const api = (request: string, body?: unknown) => callApi(cluster.httpUrl, request, body);

beforeAll(async () => {
  cluster = await startCluster({ brokers: 3, topics: [{ name: "out", partitions: 1 }] });
  const { clientOptions } = cluster;
  await using admin = new Admin(clientOptions);
  await admin.createTopics([
    { name: "in", assignment: [[1], [3]], configs: { "max.message.bytes": 2_000 } },
    { name: "app-streams.kept", assignment: [[3]] },
  ]);
  await using producer = new Producer(clientOptions);
  await producer.send({ topic: "in", key: "a", value: "1" });
  const stateDir = join(cluster.directory, "state");
  app = new Streams(summing(), { ...clientOptions, applicationId: "app", stateDir });
  void app.run();
  await eventually("the record is processed", () => app.status().records.processed === 1);
  const large = Buffer.from(crypto.getRandomValues(new Uint8Array(4_000))).toString("hex");
  await keep(clientOptions, "app", [
    { value: "2" },
    { value: large },
    { value: "3", reason: "unmatched" },
    { value: "\u001b[2J", topic: "" },
    { value: "4" },
  ]);
});
afterAll(async () => {
  await app?.close();
  await cluster?.stop();
});

test("the command and the HTTP API describe an application alike", async () => {
  expect((await streams("list")).stdout).toMatch(/^app +1 +yes$/m);
  const { stdout } = await streams("describe", "app");
  expect(stdout).toMatch(/^app +running +1 +0 +5$/m);
  expect(stdout).toMatch(/^late +4\nunmatched +1\nThe oldest was kept at .*, and expires after/m);
  const { json } = await api("GET /streams/app");
  expect(Application.parse(json)).toEqual(
    JSON.parse((await streams("describe", "app", "--output", "json")).stdout),
  );
  expect((await api("GET /groups/app")).json.streamsApplication).toBe(true);
});

test("kept records are listed in pages, as text", async () => {
  const first = await streams("kept", "app", "--limit", "4");
  expect(first.stdout).toMatch(/^0 +late +in-0@0 .* a +2 +its window had closed$/m);
  expect(first.stdout).toContain("\\u001b[2J");
  expect(first.stderr).toContain("--cursor 4");
  const { json } = await api("GET /streams/app/kept?reason=late&cursor=2");
  expect(KeptPage.parse(json).records.map(({ offset }) => offset)).toEqual([3, 4]);
});

test("bad input is refused before anything changes", async () => {
  expect((await streams("discard", "app")).code).toBe(2);
  expect((await streams("discard", "app", "--all", "--reason", "late")).code).toBe(2);
  expect((await streams("discard", "typo", "--all")).stderr).toContain(
    "no streams application is named typo",
  );
  expect((await api("POST /streams/app/discard", { records: "any" })).status).toBe(400);
  expect((await api("GET /streams/app/kept?cursor=x")).status).toBe(400);
  expect((await api("GET /streams/a%20b")).status).toBe(400);
  expect((await api("GET /streams/typo")).status).toBe(404);
  const options = {
    ...cluster.clientOptions,
    applicationId: "app",
    records: "all",
    dryRun: true,
  } as const;
  await expect(discardKeptRecords(options)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
  expect((await api("GET /streams/app")).json.kept.count).toBe(5);
});

test("a redrive sends what it can, and names the records that stay", async () => {
  const { json } = await api("POST /streams/app/redrive", { records: "unmatched" });
  expect(json).toEqual({ outcome: "done", count: 1, problems: [] });
  const { code, stderr, stdout } = await streams("redrive", "app", "--all");
  expect([code, stdout]).toEqual([3, ""]);
  expect(stderr).toMatch(/^error: Sent 2 kept records back\./);
  expect(stderr).toMatch(/Left 1 record \(offset 1\): .*max\.message\.bytes/);
  expect(stderr).toMatch(/Left 1 record \(offset 3\): the result of a timer/);
  await expect.poll(() => app.status().records.processed).toBe(4);
  expect(await streams("discard", "app", "--record", "3")).toMatchObject({
    code: 0,
    stdout: "Discarded 1 kept record.\n",
  });
});

test("what a dead broker hides is unknown", async () => {
  await app.close();
  await cluster.killBroker(3);
  await expect.poll(async () => (await api("GET /streams/app")).json.tasks?.length).toBe(2);
  const { stdout } = await streams("describe", "app");
  expect(stdout).toMatch(/^app +\w+ +\d +unknown +unknown$/m);
  expect(stdout).toContain("The lag of in-1 is unknown");
  expect(stdout).toContain("The kept records are unknown");
  expect((await streams("list")).stdout).toMatch(/^app +\d +unknown$/m);
});
