/** The current build keeps the public API of the last release, except for the listed breaks. */
import {
  cpSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { LAST_RELEASE, REPOSITORY } from "../builds.ts";
import { breakingChanges } from "./breaking-changes.ts";
import { compareBreaks, readDeliberateBreaks } from "./deliberate-breaks.ts";
import { parseSnapshot, type Snapshot, snapshotFileOf, takeSnapshot } from "./snapshot.ts";

/** A folder of the package, the end of a file name, and a replacement in the files that match. */
type Edit = readonly [folder: string, suffix: string, from: string | RegExp, to: string];

const types = (from: string | RegExp, to: string): Edit => ["dist/client", ".d.ts", from, to];
const command = (from: string | RegExp, to: string): Edit => ["dist/cli", ".js", from, to];
const model = (from: string | RegExp, to: string): Edit => ["dist/core/model", ".js", from, to];
const proto = (from: string | RegExp, to: string): Edit => ["proto", ".proto", from, to];

async function snapshotAfter(edits: readonly Edit[]): Promise<Snapshot> {
  const root = mkdtempSync(join(tmpdir(), "ottla-api-"));
  try {
    for (const name of ["dist", "proto", "package.json"]) {
      cpSync(join(REPOSITORY, name), join(root, name), { recursive: true });
    }
    symlinkSync(join(REPOSITORY, "node_modules"), join(root, "node_modules"));
    for (const [folder, suffix, from, to] of edits) {
      const files = readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
        .filter((file) => file.endsWith(suffix))
        .map((file) => join(root, folder, file));
      let isApplied = false;
      for (const file of files) {
        const text = readFileSync(file, "utf8");
        const edited = text.replace(from, to);
        if (edited === text) continue;
        writeFileSync(file, edited);
        isApplied = true;
      }
      expect(isApplied, `${folder} contains ${from}`).toBe(true);
    }
    return await takeSnapshot(root);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

let current: Snapshot;
beforeAll(async () => {
  current = await takeSnapshot(REPOSITORY);
});

it(`nothing of release ${LAST_RELEASE.version} was removed or changed without a listed reason`, () => {
  const released = parseSnapshot(readFileSync(snapshotFileOf(LAST_RELEASE), "utf8"));
  expect(released.size).toBeGreaterThan(3_000);
  expect(compareBreaks(breakingChanges(released, current), readDeliberateBreaks())).toEqual({
    unlisted: [],
    stale: [],
    withoutReason: [],
  });
});

it("a listed break needs a reason and a match, and covers only what it names", () => {
  const found = ["value a:B new().c was removed", "value a:D lost 0", "value a:D lost 0.5"];
  const listed = [
    { reason: "It was unsafe.", changes: ["value a:* new().c was removed", "error E was removed"] },
    { reason: "", changes: ["value a:D lost 0"] },
  ];
  expect(compareBreaks(found, listed)).toEqual({
    unlisted: ["value a:D lost 0.5"],
    stale: ["error E was removed"],
    withoutReason: ["value a:D lost 0"],
  });
});

describe("a planted breaking change is reported", () => {
  const planted: readonly (readonly [report: string, edit: Edit])[] = [
    ["value ottla:deserializers was removed", types(/ deserializers,/, "")],
    ["type ottla:AssignorName was removed", types(/export type \{ AssignorName,/, "export type {")],
    ["value ottla:Consumer was removed", types("export { Consumer }", "export type { Consumer }")],
    [
      "value ottla:Producer new().sendBatch was removed",
      types(" sendBatch(topic", " sendMany(topic"),
    ],
    ["value ottla:Producer new(0).lingerMs was removed", types(/readonly lingerMs\?.*/, "")],
    ["value ottla:Producer new(0).acks lost 0", types('"all" | -1 | 0 | 1', '"all" | -1 | 1')],
    [
      "value ottla:Producer new(0).batchSize lost number",
      types("batchSize?: number", "batchSize?: string"),
    ],
    [
      "value ottla:Producer new(0).maxBlockMs lost undefined",
      types(/maxBlockMs\?.*/, "maxBlockMs: number;"),
    ],
    [
      "value ottla:Producer new(0).region is new and required",
      types("readonly bufferMemory?", "region: string; $&"),
    ],
    [
      "value ottla:Producer new().flush(0) is new and required",
      types("flush(): Promise", "flush(force: boolean): Promise"),
    ],
    [
      "value ottla:Admin new().describeCluster()<0>.clusterId can also be null",
      types("clusterId: string", "$& | null"),
    ],
    [
      "value ottla/testing:startCluster()<0>.thawBroker was removed",
      ["dist/testing", ".d.ts", /thawBroker\(.*/, ""],
    ],
    ["command ottla topic add-partitions was removed", command('"add-partitions"', '"grow"')],
    [
      "command ottla topic create --if-not-exists was removed",
      command('"--if-not-exists"', '"--quiet"'),
    ],
    [
      "command ottla consume --exit-at-end lost without a value",
      command('"-e, --exit-at-end"', '"-e, --exit-at-end <n>"'),
    ],
    [
      "command ottla produce --speed is new and required",
      command('.option("--rate <n>"', '.requiredOption("--speed <n>"'),
    ],
    ["exit-code 15 was removed", ["dist", "exit-codes.js", "CLOCK: 15", "CLOCK: 99"]],
    ["proto ottla.v1.Admin.ElectLeaders was removed", proto("rpc ElectLeaders", "rpc Elect")],
    [
      "proto ottla.v1.UnregisterBrokerRequest.broker_id lost = 1",
      proto(/(message UnregisterBrokerRequest \{[^}]*?broker_id = )1/, "$199"),
    ],
    [
      "proto ottla.v1.UnregisterBrokerRequest.broker_id lost uint32",
      proto(/(message UnregisterBrokerRequest \{[^}]*?)uint32 broker_id/, "$1string broker_id"),
    ],
    [
      "metric ottla_follower_bytesout_total was removed",
      model("ottla_follower_bytesout_total", "ottla_other_total"),
    ],
    [
      "metric kafka_server_brokertopicmetrics_messagesin_total lost label topic",
      model('labels: ["topic"]', "labels: []"),
    ],
    ["error CORRUPT_MESSAGE was removed", model("CORRUPT_MESSAGE: row", "DAMAGED_MESSAGE: row")],
    ["error OFFSET_OUT_OF_RANGE lost kafka 1", model("OFFSET_OUT_OF_RANGE: row(1", "$&000")],
  ];
  let changes: readonly string[];
  beforeAll(async () => {
    changes = breakingChanges(current, await snapshotAfter(planted.map(([, edit]) => edit)));
  });

  it.each(planted)("%s", (report) => {
    expect(changes).toContain(report);
  });
});

it("additions, renamed inner types and other comments are compatible", async () => {
  const extended = await snapshotAfter([
    types(
      "flush(): Promise<void>;",
      "flush(timeoutMs?: number): Promise<void>; reset(all: boolean): void;",
    ),
    types("readonly bufferMemory?", "region?: string; $&"),
    types('"all" | -1 | 0 | 1', "$& | 2"),
    types("readonly clusterId: string;", "$& readonly name: string;"),
    types(/ProducerSettings/g, "Renamed"),
    types(/\/\*\*[\s\S]*?\*\//g, ""),
    [
      "dist/core/model",
      "errors.d.ts",
      "readonly CORRUPT_MESSAGE:",
      "readonly NEW_CODE: ErrorRow; $&",
    ],
    model("CORRUPT_MESSAGE: row", 'NEW_CODE: row(-1, false, "INTERNAL", ""), $&'),
    model('labels: ["topic"]', 'labels: ["topic", "listener"]'),
    command('.option("--rate <n>"', '.option("--burst <n>")$&'),
    proto("message UnregisterBrokerRequest {", "$& bool force = 99;"),
  ]);
  expect(extended.size).toBeGreaterThan(current.size);
  expect(breakingChanges(current, extended)).toEqual([]);
});
