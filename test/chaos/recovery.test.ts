import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { needlessMoves } from "../../tools/chaos/leaderships.ts";
import { recover } from "../../tools/chaos/recovery.ts";

/** One broker that has exited. After a start it runs if `accepts` its files. */
function exitedBroker(accepts: (files: readonly string[]) => boolean, isDamaged: boolean) {
  const data = mkdtempSync(join(tmpdir(), "ottla-recovery-"));
  onTestFinished(() => rmSync(data, { recursive: true, force: true }));
  writeFileSync(join(data, "records"), "x");
  let running = false;
  const stage = {
    damaged: new Set(isDamaged ? [1] : []),
    untilWhole: async () => (running ? undefined : "broker 1 is fenced"),
    cluster: {
      ids: [1],
      dataOf: () => data,
      state: async () => ({ running, paused: false, oomKilled: false, exitCode: 5, pid: 0 }),
      start: async () => {
        running = accepts(readdirSync(data));
      },
    },
  };
  return { stage, files: () => readdirSync(data) };
}

describe("recovery after a fault", () => {
  it("restarts a broker with its data, even if that was damaged", async () => {
    const { files, stage } = exitedBroker(() => true, true);
    const events = ["broker 1 exited with code 5"];
    expect(await recover(stage)).toEqual({ lacking: undefined, events });
    expect(files()).toEqual(["records"]);
  });

  it("replaces a damaged disk that the broker refuses", async () => {
    const { stage } = exitedBroker((files) => files.length === 0, true);
    const { events, lacking } = await recover(stage);
    expect([lacking, events.at(-1)]).toEqual([undefined, "broker 1 got an empty disk"]);
  });

  it("fails if a broker refuses a disk that no fault damaged, and keeps the disk", async () => {
    const { files, stage } = exitedBroker((files) => files.length === 0, false);
    expect((await recover(stage, 50)).lacking).toBe("broker 1 is fenced");
    expect(files()).toEqual(["records"]);
  });
});

describe("leaders while all brokers are slow", () => {
  const led = (leader: number, leaderEpoch: number) => [
    { partition: 0, leader, leaderEpoch, replicas: [1, 2, 3] },
  ];

  it.each([
    ["stay", led(2, 4), led(2, 4), 0],
    ["return to the preferred replica", led(2, 4), led(1, 5), 0],
    ["move to another replica", led(2, 4), led(3, 5), 1],
    ["leave and come back", led(1, 4), led(1, 6), 1],
    ["reach the preferred replica by a detour", led(2, 4), led(1, 6), 1],
  ])("%s", (_, before, after, movesCount) => {
    expect(needlessMoves(before, after)).toHaveLength(movesCount);
  });
});
