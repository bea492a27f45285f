import { expect, test } from "vitest";
import { SetAsideVerdicts } from "../../../../../src/core/metadata/health/set-aside-verdicts.ts";
import type { PeerReport } from "../../../../../src/core/model/set-aside.ts";

/** Null stands for a silent broker. */
type Reports = Record<number, Partial<PeerReport> | null>;

/** Returns a function that repeats the reports for some seconds, and names who is then set aside. */
function judge(thresholdMs = 50, registered = [1, 2, 3]) {
  const verdicts = new SetAsideVerdicts(thresholdMs, 0);
  let nowMs = 0;
  return (seconds: number, reports: Reports = {}, incarnationId = "first"): number[] => {
    const ids = registered.filter((id) => reports[id] !== null);
    const rows = registered.map((id) => {
      // A broker reports a peer's pings only if it can compare them with another peer's.
      const peers = ids.length > 2 ? ids.filter((other) => other !== id) : [];
      const waits = peers.map((peer) => ping(peer, 2));
      const report = { waits, unreachable: [], cpuPercent: 5, ...reports[id] };
      return [id, { incarnationId, isFenced: false, ...(ids.includes(id) && { report }) }] as const;
    });
    for (let second = 0; second < seconds; second++) {
      nowMs += 1_000;
      verdicts.observe(new Map(rows), { monotonicMs: nowMs, wallMs: nowMs });
    }
    return verdicts.setAside.map(({ brokerId }) => brokerId);
  };
}

const waits = (brokerId: number, waitMs: number, usualMs = 2): Partial<PeerReport> => ({
  waits: [{ brokerId, cause: "replication", waitMs, usualMs }],
});
const ping = (brokerId: number, waitMs: number) =>
  ({ brokerId, cause: "response", waitMs, usualMs: 2 }) as const;
const SLOW = { 1: waits(3, 100) };
const sends = (bytesPerSecond: number, backlogPauseMs?: number): Partial<PeerReport> => ({
  uplink: { bytesPerSecond, backlogPauseMs },
});

test.each<[string, Reports, number[]]>([
  ["one is slow", SLOW, [3]],
  ["all are slow", { 1: waits(3, 900, 400) }, []],
  ["the wait is short", { 1: waits(3, 40) }, []],
  ["the slow one is busy", { ...SLOW, 3: { cpuPercent: 60 } }, []],
  [
    "a busy leader's own disk is slow",
    { 3: { cpuPercent: 60, waits: [{ brokerId: 3, cause: "disk", waitMs: 500, usualMs: 9 }] } },
    [3],
  ],
  ["only test writes show a slow disk", { 1: { syncMs: 2 }, 3: { syncMs: 700 } }, [3]],
  [
    "a busy one's test writes are slow",
    { 1: { syncMs: 2 }, 3: { syncMs: 700, cpuPercent: 60 } },
    [],
  ],
  ["the slow one's uplink is full", { ...SLOW, 3: sends(6e6, 5) }, []],
  ["its uplink is full at a trickle", { ...SLOW, 3: sends(30_000, 5) }, [3]],
  ["it sends most, but has no backlog", { ...SLOW, 3: sends(6e6) }, [3]],
  ["its uplink is full, and it pauses", { ...SLOW, 3: sends(6e6, 80) }, [3]],
  [
    "its uplink is full, and a peer sends as much",
    { ...SLOW, 2: sends(6e6), 3: sends(6e6, 5) },
    [3],
  ],
  [
    "its uplink is full, and its disk slow",
    { 1: { syncMs: 2 }, 3: { ...sends(6e6, 5), syncMs: 700 } },
    [3],
  ],
  ["one is in a long pause", { 1: { ...waits(3, 9_000), unreachable: [3] }, 3: null }, []],
  ["both ends of a slow link complain", { ...SLOW, 3: waits(1, 100) }, [1]],
  ["one cannot be reached", { 1: { unreachable: [2] }, 3: { unreachable: [2] } }, [2]],
  ["one cannot reach the others", { 2: { unreachable: [1, 3] } }, [2]],
  ["one link is down both ways", { 1: { unreachable: [2] }, 2: { unreachable: [1] } }, [2]],
])("the verdict when %s", (_name, reports, expected) => {
  const run = judge();
  expect([run(5, reports), run(15, reports), run(90, reports)]).toEqual([[], expected, expected]);
});

test("a threshold of 0 sets no slow broker aside", () => {
  expect(judge(0)(60, SLOW)).toEqual([]);
});

test.each<[string, Reports]>([
  ["pings of 35 ms", { 1: { waits: [ping(3, 35)] }, 2: { waits: [ping(3, 35)] } }],
  ["replication in 49 ms", { 1: waits(3, 49) }],
  ["test writes of 45 ms", { 1: { syncMs: 2 }, 3: { syncMs: 45 } }],
  ["70 ms beside a broker at 20 ms", { 1: waits(3, 70, 20) }],
])("a broker that is tolerated with %s is taken back with the same", (_name, usual) => {
  const run = judge();
  expect([run(60, usual), run(20, SLOW), run(20, usual), run(60, usual)]).toEqual([
    [],
    [3],
    [],
    [],
  ]);
});

test.each([
  [15, []],
  [5, [3]],
])(
  "with one slow round after each %i s, the brokers %j stay set aside",
  (quickSeconds, expected) => {
    const run = judge();
    const cycles = (count: number) =>
      Array.from({ length: count }, () => run(quickSeconds) && run(5, SLOW)).at(-1);
    expect([run(20, SLOW), cycles(3), cycles(20)]).toEqual([[3], expected, expected]);
  },
);

test("a new controller with a higher threshold takes a distant broker back", () => {
  const verdicts = new SetAsideVerdicts(100, 0);
  verdicts.adopt([
    { brokerId: 3, cause: "response", reason: "", sinceMs: 0, timesCount: 1, recovering: false },
  ]);
  const report = { waits: [ping(3, 70)], unreachable: [], cpuPercent: 0 };
  const live = new Map(
    [1, 2, 3].map((id) => [id, { incarnationId: "first", isFenced: false, report }]),
  );
  const counts = [5_000, 10_000, 15_000, 20_000].map((nowMs) => {
    verdicts.observe(live, { monotonicMs: nowMs, wallMs: nowMs });
    return verdicts.setAside.length;
  });
  expect(counts).toEqual([1, 1, 1, 0]);
});

test("each repeat doubles the time until the return, and a restart resets it", () => {
  const run = judge();
  for (const seconds of [20, 40, 80, 160, 320, 320]) {
    expect([run(20, SLOW), run(seconds - 5), run(5)]).toEqual([[3], [3], []]);
  }
  expect([run(20, SLOW), run(15, {}, "second"), run(5, {}, "second")]).toEqual([[3], [3], []]);
});

test.each<[string, Reports, number[]]>([
  ["slow pings", { 1: { waits: [ping(3, 400)] } }, [3]],
  ["slow replication", SLOW, [3]],
  ["a slow disk", { 1: { syncMs: 2 }, 3: { syncMs: 700 } }, []],
  ["a failed link", { 1: { unreachable: [3] } }, []],
])("the return after %s while the third broker is down", (_name, reports, expected) => {
  const run = judge();
  expect([run(20, reports), run(60, { 2: null })]).toEqual([[3], expected]);
  expect([run(15), run(5)]).toEqual([expected, []]);
});

test("a slow broker returns if the third broker is unregistered", () => {
  const registered = [1, 3, 2];
  const run = judge(50, registered);
  expect(run(20, SLOW)).toEqual([3]);
  registered.pop();
  expect(run(20)).toEqual([]);
});

test.each([
  [1, false, []],
  [5, false, [{ brokerId: 3, cause: "response", reason: "it keeps being fenced" }]],
  [4, true, [{ brokerId: 3, cause: "disk", reason: "its disk keeps hanging", sinceMs: 20_000 }]],
])(
  "judges %d fencings of a broker that is never timed, with a stuck disk: %s",
  (count, isStuck, expected) => {
    const verdicts = new SetAsideVerdicts(50, 0);
    const report = { waits: [], unreachable: [], cpuPercent: 0 };
    const row = { incarnationId: "first", isFenced: false };
    for (let second = 1; second <= 40; second++) {
      const isFenced = second % 5 === 2 && second < 5 * count;
      const rows = new Map(
        [1, 2, 3].map((id) => [id, id < 3 ? { ...row, report } : { ...row, isFenced, isStuck }]),
      );
      verdicts.observe(rows, { monotonicMs: 1_000 * second, wallMs: 1_000 * second });
    }
    expect(verdicts.setAside).toMatchObject(expected);
  },
);
