import { expect, it } from "vitest";
import { ClockCheck } from "../../../../src/server/quorum/clock-check.ts";
import { ClusterClock } from "../../../../src/server/quorum/cluster-clock.ts";

const START = Date.UTC(2026, 0);
const YEAR = 365 * 86_400_000;

/** Node 0 exchanges readings with each of the others. */
function cluster(count) {
  const world = { nowMs: 1, offsets: Array(count).fill(0), lines: [] };
  const log = (message) => world.lines.push(message);
  const [own, ...others] = world.offsets.map((_, id) => {
    const monotonicMs = () => world.nowMs + id * 777;
    const clock = { monotonicMs, wallMs: () => START + world.nowMs + world.offsets[id] };
    const made = new ClusterClock({ clock, logger: { info: log, warn: log } }, id);
    made.isOnlyNode = () => count === 1;
    return made;
  });
  const links = others.map((other) => ({ here: own.exchange(), there: other.exchange() }));
  const beat = (delayMs = 0) => {
    world.nowMs += 250;
    for (const { here, there } of links) there.receive(0, here.stamp());
    const answers = links.map(({ there }) => there.stamp());
    world.nowMs += delayMs;
    for (const [index, { here }] of links.entries()) here.receive(index + 1, answers[index]);
  };
  beat();
  const errorMs = (clock = own) => clock.wallMs() - START - world.nowMs;
  return { world, own, others, links, beat, errorMs };
}

it.each([2, 3, 4, 5])("one clock of %i moves no node's time, not even for a moment", (count) => {
  const { world, own, others, beat, errorMs } = cluster(count);
  for (const id of world.offsets.keys()) {
    for (const offsetMs of [YEAR, -YEAR, 2_000, 0]) {
      world.offsets[id] = offsetMs;
      expect(errorMs()).toBe(0);
      beat();
      expect([own, ...others].map((each) => errorMs(each))).toEqual(Array(count).fill(0));
    }
  }
});

it("ignores a clock that drifts away in small steps", () => {
  const { world, beat, errorMs } = cluster(2);
  for (; world.offsets[0] < 60_000; world.offsets[0] += 100) beat();
  expect(errorMs()).toBe(0);
});

it.each([YEAR, -YEAR])("follows most clocks by %i ms", (offsetMs) => {
  const { world, own, beat, errorMs } = cluster(3);
  world.offsets = [0, offsetMs, offsetMs];
  beat();
  expect([errorMs(), own.offsetMs]).toEqual([offsetMs, -offsetMs]);
});

it("is not turned back by readings that waited during a pause", () => {
  const { beat, errorMs } = cluster(3);
  beat(600_000);
  expect(errorMs()).toBe(0);
});

it("is not turned back by late readings of a release that echoes nothing", () => {
  const { world, links, errorMs } = cluster(3);
  world.nowMs += 600_000;
  for (const [index, { here }] of links.entries()) here.receive(index + 1, { wallMs: START });
  expect(errorMs()).toBe(0);
});

it("forgets disconnected nodes, and then does not trust its own clock alone", () => {
  const { world, own, links, errorMs } = cluster(3);
  for (const { here } of links) here.close();
  world.offsets[0] = YEAR;
  expect([own.readings(), errorMs()]).toEqual([[], 0]);
});

it("follows the machine at once if the cluster has one node", () => {
  const { world, errorMs } = cluster(1);
  world.offsets[0] = YEAR;
  expect(errorMs()).toBe(YEAR);
});

it("reports a wrong clock once the others had time to confirm it, and its correction", () => {
  const { world, own, beat } = cluster(3);
  world.offsets[0] = YEAR;
  beat();
  expect([own.unconfirmedJumpMs, world.lines]).toEqual([YEAR, []]);
  for (let count = 0; count < 40; count++) beat();
  expect([own.unconfirmedJumpMs, own.offsetMs]).toEqual([0, YEAR]);
  world.offsets[0] = 0;
  beat();
  expect(world.lines).toEqual([expect.stringMatching(/ignored/), expect.stringMatching(/again/)]);
});

it("stays unconfirmed until another clock agrees with the cluster time", () => {
  const { world, own, beat } = cluster(2);
  own.awaitConfirmation(300_000);
  world.offsets[1] = YEAR;
  beat();
  expect(own.isUnconfirmed).toBe(true);
  world.offsets[1] = 60_000;
  beat();
  expect(own.isUnconfirmed).toBe(false);
});

it("is unconfirmed from the start, before the clock check has passed", () => {
  const { world, own, links, beat } = cluster(2);
  links[0].here.close();
  const options = { clock: own, toleranceMs: 300_000, votersCount: () => 1, isVoter: () => false };
  const check = new ClockCheck({} as never, options);
  expect(own.isUnconfirmed).toBe(true);
  world.offsets[1] = YEAR;
  beat();
  expect([own.isUnconfirmed, check.passes()]).toEqual([true, false]);
  world.offsets[1] = 0;
  beat();
  expect([own.isUnconfirmed, check.passes()]).toEqual([false, true]);
  links[0].here.close();
  expect(own.isUnconfirmed).toBe(false);
});

it("awaits no confirmation from nodes that were removed", () => {
  const { own } = cluster(2);
  own.awaitConfirmation(300_000);
  own.isOnlyNode = () => true;
  expect(own.isUnconfirmed).toBe(false);
});
