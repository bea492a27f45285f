import { describe, expect, it } from "vitest";
import {
  type Frame,
  frameOf,
  type ReplicaSample,
  type Trace,
  withReplay,
  withSample,
} from "../../../console/picture/frame.ts";

/** Broker 1 leads, broker 2 follows and broker 3 is down. */
function sample(timeMs: number, end: number): ReplicaSample {
  const log = { logStartOffset: 0, logEndOffset: end, highWatermark: end };
  const replicas = [1, 2, 3].map((brokerId) => ({ brokerId, log: brokerId === 3 ? null : log }));
  return {
    topic: "orders",
    timeMs,
    total: 1,
    brokers: [],
    partitions: [{ partition: 0, leader: 1, leaderEpoch: 0, isr: [1, 2], replicas }],
    group: {
      groupId: "billing",
      state: "Stable",
      generationId: 1,
      members: [{ clientId: "billing-1", partitions: [0] }],
      offsets: [{ partition: 0, offset: 20 }],
    },
  };
}

const frameAfter = (...samples: ReplicaSample[]): Frame =>
  frameOf(samples.reduce(withSample, [])) as Frame;

describe("the picture's frame", () => {
  it("has roles, the consumer's lag, and the rate of the last two seconds", () => {
    const [row] = frameAfter(sample(0, 0), sample(5000, 10), sample(7000, 50)).rows;
    expect(row).toMatchObject({
      first: 41,
      rate: 20,
      consumer: { clientId: "billing-1", lag: 30 },
    });
    expect(row?.replicas.map(({ role, end }) => [role, end])).toEqual([
      ["leader", 50],
      ["follower", 50],
      ["out of sync", null],
    ]);
  });

  it("has no rate after one sample, or after the clock has gone back", () => {
    expect(frameAfter(sample(0, 5)).rows[0]?.rate).toBeNull();
    expect(frameAfter(sample(900, 5), sample(800, 9)).rows[0]?.rate).toBeNull();
  });

  it("replays a trace step by step", () => {
    const types = ["appended", "replicated", "committed", "acknowledged"] as const;
    const steps = types.map((type, atMs) => ({ type, atMs, brokerId: atMs === 1 ? 2 : 1 }));
    const sent = { key: "a", keyHash: 0, acks: "all", producerMs: 4 } as const;
    const trace: Trace = { ...sent, partition: 0, offset: 7, leader: 1, steps };
    const states = [1, 2, 3, 4].map((count) => {
      const [row] = withReplay(frameAfter(sample(0, 50)), trace, count).rows;
      const [leader, follower] = row?.replicas ?? [];
      return [leader?.end, follower?.end, leader?.highWatermark, row?.traced?.producer];
    });
    expect(states).toEqual([
      [8, 7, 7, "Waiting"],
      [8, 8, 7, "Waiting"],
      [8, 8, 8, "Waiting"],
      [8, 8, 8, "Acknowledged"],
    ]);
  });
});
