import { expect, test } from "vitest";
import {
  cancelledOptions,
  type MirrorOptions,
  namePattern,
} from "../../../src/cli/mirror/options.ts";
import { assertMark, type DescribedMirror, newMark } from "../../../src/core/metadata/mirrors.ts";
import { uncopiedRecord } from "../../../src/core/metadata/uncopied.ts";
import { listUncopied } from "../../../src/core/model/uncopied.ts";
import { companionFaults, Health, Rounds } from "../../../src/mirror/core/health.ts";
import { ignoredOptions } from "../../../src/mirror/core/ignored-options.ts";
import { DEFAULT_COPY_OPTIONS } from "../../../src/mirror/core/options.ts";

const MARK = newMark({ clusterId: "old", topicId: "t" }, 0, 100);

test("a failure counts once it lasts, and only a new copy ends it", () => {
  const rounds = new Rounds(0);
  rounds.onFailed("denied", 1_000);
  rounds.onDone([], 2_000, -Infinity);
  expect(rounds.faults(3_000)).toBeUndefined();
  expect(rounds.faults(16_000)).toEqual([{ name: "", reason: "denied", sinceMs: 1_000 }]);
  rounds.onDone([], 20_000, 19_000);
  expect(rounds.faults(20_000)).toEqual([]);
  rounds.onDone([], 80_000, 19_000);
  expect(rounds.faults(80_000)).toMatchObject([{ sinceMs: 19_000 }]);
});

test("the entries are bounded", () => {
  const health = new Health(namePattern(".*"));
  const faults = Array.from({ length: 600 }, (_, at) => ({ name: `t${at}`, reason: "refused" }));
  health.watch("topic", 0).onDone(faults, 1);
  const here = { clusterId: "new", nowMs: 1, mirrors: [] };
  const { entries } = health.change({ sourceClusterId: "old", clockOffsetMs: 0, here }, 1)!;
  expect([entries.length, entries[0].reason.length]).toEqual([101, 500]);
  const many = { entries: faults.map((one) => ({ ...entries[1], ...one })), cleared: [] };
  expect(uncopiedRecord({ topics: new Map() }, many, 1).entries).toHaveLength(500);
});

test("a group that cannot have its own entry shares the one without a name", () => {
  const names = ["", "a".repeat(300), ...Array.from({ length: 51 }, (_, at) => `g${100 + at}`)];
  const faults = companionFaults(["denied"], new Map(names.map((name, at) => [name, `r${at}`])));
  expect(faults).toHaveLength(51);
  expect(faults.slice(0, 2)).toEqual([
    { name: "", reason: "denied; r0; r1; r52" },
    { name: "g100", reason: "r2" },
  ]);
});

test("the copier is not blamed while the controller's clock is unconfirmed", () => {
  const state = { mirrors: [{ name: "a", ...MARK }], nowMs: 90_000, isClockUnconfirmed: true };
  expect(listUncopied(state)[0].reason).toContain("clock is unconfirmed");
});

test("an option without effect is named", () => {
  const mirror = {
    ...MARK,
    overridden: [],
    ownSettings: { "flush.ms": "1" },
    replicationFactor: 1,
  } as unknown as DescribedMirror;
  const options = {
    ...DEFAULT_COPY_OPTIONS,
    matches: () => true,
    replicationFactor: 3,
    overrides: { "flush.ms": "1", "remote.storage.enable": "true" },
  };
  expect(ignoredOptions("a", undefined, options)).toEqual([]);
  expect(ignoredOptions("a", mirror, options)).toEqual([
    expect.stringContaining("--replication-factor 3"),
    expect.stringContaining("--config remote.storage.enable"),
  ]);
  const given: Partial<MirrorOptions> = {
    topics: namePattern("a,b"),
    exclude: namePattern("a.*,_schemas"),
    schemas: true,
    config: ["k=1", "k=2"],
  };
  expect(cancelledOptions(given as MirrorOptions)).toEqual([
    "--exclude leaves out a, although --topics asks for it",
    "--exclude leaves out _schemas, although --schemas asks for it",
    "--config k=2 replaces k=1",
  ]);
});

test.each([{ ownEpoch: 99 }, { source: null }, { state: "stopped" as const }, { endOffsets: [1] }])(
  "a mark cannot change to %j",
  (change) => {
    expect(() => assertMark("a", MARK, { ...MARK, ...change })).toThrow("topic a");
  },
);
