import { beforeEach, describe, expect, test } from "vitest";
import type { ErrorCode } from "../../../../src/core/model/errors.ts";
import { NONE } from "../../../../src/core/model/ids.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import type { Batch } from "../../../../src/core/record/batch.ts";
import { DenseBatches } from "../../../../src/core/record/dense-batches.ts";
import type { ReplicationDown, ReplicationUp } from "../../../../src/core/replica/messages.ts";
import type { PeerStream } from "../../../../src/ports/peer-network.ts";
import { crc32c } from "../../../../src/simulation/world/sim-codecs.ts";
import { image, partition } from "./cluster-image.ts";
import { ReplicaCluster } from "./replica-cluster.ts";

// Leaders and followers of three brokers over real streams and logs in memory. The test plays the
// controller: it publishes images by hand.

let cluster: ReplicaCluster;

beforeEach(async () => {
  cluster = await ReplicaCluster.start();
});

function texts(id: number, index = 0): string[] {
  const decoder = new TextDecoder();
  return cluster
    .log(id, index)
    .batches.map(({ header, bytes }) => `${header.leaderEpoch}:${decoder.decode(bytes.slice(68))}`);
}

/** Lets the leader's log be compacted: its first batch grows over all that follow. */
function compact(id: number): void {
  const log = cluster.log(id);
  const dense = new DenseBatches({ crc32c, isReferenced: () => false });
  const [first, ...others] = log.batches as [Batch, ...Batch[]];
  dense.keep(first);
  for (const { header } of others) dense.remove(header);
  log.batches = [dense.finish() as Batch];
}

describe("a compacted log", () => {
  test.each([false, true])(
    "is followed from within a batch that has grown (from disk: %s)",
    async (cold) => {
      await cluster.begin(image([partition()]));
      for (const text of ["a", "b", "c"]) cluster.append(1, text);
      await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
      compact(1);
      cluster.log(1).cold = cold;
      const behind = cluster.log(3);
      await behind.truncateTo(2);
      cluster.publish(image([partition({ isr: [1, 2], leaderEpoch: 2, partitionEpoch: 2 })]));
      cluster.append(1, "d");
      await cluster.until(() => behind.logEndOffset === 4);
      expect(behind.batches.map(({ header }) => [header.baseOffset, header.recordsCount])).toEqual([
        [0, 1],
        [1, 1],
        [2, 0],
        [3, 1],
      ]);
      expect(behind.operations).toEqual(["truncate 2"]);
    },
  );
});

describe("a leader and its followers", () => {
  test("a high watermark is sent with the next batch of any partition", async () => {
    await cluster.begin(image([partition(), partition()]));
    await cluster.run(100);
    cluster.append(1, "a", 0);
    await cluster.until(() => cluster.leader(1, 0)?.highWatermark === 1);
    const follower = cluster.member(2).manager.get("topic-id", 0);
    expect(follower?.highWatermark).toBe(0);
    cluster.append(1, "b", 1);
    await cluster.until(() => cluster.log(2, 1).logEndOffset === 1);
    expect(follower?.highWatermark).toBe(1);
  });

  test("every replica gets the same bytes, and the high watermark follows their disks", async () => {
    await cluster.begin(image([partition()]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    await cluster.until(() => cluster.member(2).manager.get("topic-id", 0)?.highWatermark === 3);
    await cluster.until(() => cluster.member(3).manager.get("topic-id", 0)?.highWatermark === 3);
    for (const id of [2, 3]) {
      expect(cluster.log(id).batches.map(({ bytes }) => bytes)).toEqual(
        cluster.log(1).batches.map(({ bytes }) => bytes),
      );
    }
  });

  // The follower learns of the new leader before the leader does, says once what its disk holds, and
  // has nothing to add while no record comes: what it said must not be lost with the start that waits.
  test("a new leader counts what a follower told it before it began", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(
      () => cluster.log(2).durableEndOffset === 1 && cluster.log(3).durableEndOffset === 1,
    );
    const moved = image([partition({ leader: 2, isr: [2, 3], leaderEpoch: 2, partitionEpoch: 2 })]);
    cluster.publish(moved, 3);
    await cluster.run(10);
    expect(cluster.member(2).manager.get("topic-id", 0)?.highWatermark).toBe(0);
    cluster.publish(moved, 1, 2);
    await cluster.until(() => cluster.leader(2)?.highWatermark === 1);
  });

  test("the high watermark waits for each ISR member's disk, not for what it received", async () => {
    await cluster.begin(image([partition()]));
    cluster.log(3).autoSync = false;
    cluster.append(1, "a");
    await cluster.until(() => cluster.log(3).logEndOffset === 1);
    await cluster.run(100);
    expect(cluster.leader(1)?.highWatermark).toBe(0);
    cluster.log(3).sync();
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
  });

  test("followers receive a batch before the leader's own disk has it", async () => {
    await cluster.begin(image([partition()]));
    cluster.log(1).autoSync = false;
    cluster.append(1, "a");
    await cluster.until(() => cluster.log(2).durableEndOffset === 1);
    expect(cluster.log(1).durableEndOffset).toBe(0);
    expect(cluster.leader(1)?.highWatermark).toBe(0);
    cluster.log(1).sync();
    expect(cluster.leader(1)?.highWatermark).toBe(0);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
  });

  test("a follower that is far behind catches up from the disk, within the credit window", async () => {
    await cluster.begin(image([partition({ isr: [1, 2] })]));
    cluster.member(3).manager.onMetadata(image([]));
    cluster.log(1).cold = true;
    for (let index = 0; index < 500; index++) cluster.append(1, "x".repeat(50_000));
    await cluster.run(100);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    await cluster.run(1);
    await cluster.until(() => cluster.log(3).durableEndOffset === 500);
    await cluster.until(() => cluster.proposals.length > 0);
    expect(cluster.proposals[0]?.partitions[0]?.newIsr.map(({ brokerId }) => brokerId)).toEqual([
      1, 2, 3,
    ]);
  });

  // Few partitions read from disk at a time; others wait until one of them has read.
  test("partitions that wait for the disk are sent also if others find what they need in memory", async () => {
    const all = Array.from({ length: 12 }, (_, index) => index);
    const parts = (partitionEpoch: number) =>
      image(all.map(() => partition({ isr: [1, 2], partitionEpoch })));
    await cluster.begin(parts(1));
    cluster.member(3).manager.onMetadata(image([]));
    await cluster.run(100);
    for (const index of all) {
      for (let count = 0; count < 12; count++) cluster.append(1, "x".repeat(50_000), index);
    }
    await cluster.run(100);
    for (const index of all) {
      const log = cluster.log(1, index);
      log.cold = true;
      log.coldReadsCount = index < 2 ? 2 : 1;
      log.seek = () => cluster.member(1).memory.ports.timers.sleep(10);
    }
    cluster.publish(parts(2));
    await cluster.until(() => all.every((index) => cluster.log(3, index).durableEndOffset === 12));
  });

  test("a follower whose disk stands still is sent one window and no more", async () => {
    await cluster.begin(image([partition()]));
    cluster.log(3).autoSync = false;
    for (let index = 0; index < 300; index++) cluster.append(1, "x".repeat(50_000));
    await cluster.run(1_000);
    const windowBytes = 8 * 1024 * 1024;
    const frameBytes = 256 * 1024;
    expect(cluster.log(3).sizeBytes).toBeGreaterThan(windowBytes - frameBytes);
    expect(cluster.log(3).sizeBytes).toBeLessThan(windowBytes + 2 * frameBytes);
    expect(cluster.log(2).logEndOffset).toBe(300);
    cluster.log(3).autoSync = true;
    cluster.log(3).sync();
    await cluster.until(() => cluster.leader(1)?.highWatermark === 300);
  });

  // It is sent again when an answer is lost: the first copy may have been granted, and moved the epoch.
  test.each([
    ["INVALID_UPDATE_VERSION", 1],
    ["INELIGIBLE_REPLICA", 2],
  ] as const)(
    "after %s for a proposal of the ISR the high watermark is %i",
    async (code, reached) => {
      cluster.answer = ({ partitions }) => ({
        partitions: partitions.map(({ topicId, partition: index }) => ({
          topicId,
          partition: index,
          error: { code, message: "" },
        })),
      });
      await cluster.begin(image([partition({ isr: [1, 2] })]));
      cluster.append(1, "a");
      await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
      await cluster.until(() => cluster.proposals.length > 0, 1_000);
      cluster.log(3).autoSync = false;
      cluster.append(1, "b");
      await cluster.until(() => cluster.log(2).durableEndOffset === 2);
      await cluster.run(150);
      expect(cluster.leader(1)?.highWatermark).toBe(reached);
      const { meter } = cluster.member(1).memory;
      const refused = meter.counter("kafka_server_replicamanager_failedisrupdates_total");
      expect(refused).toBe(cluster.proposals.length);
    },
  );

  // Its metadata may be late, as on a disk that stalls, and say for long that it leads.
  test("a leader that is told that its epoch is over resigns, and begins only in a later one", async () => {
    const error = { code: "FENCED_LEADER_EPOCH", message: "" } as const;
    cluster.answer = ({ partitions }) => ({
      partitions: partitions.map((item) => ({ ...item, error })),
    });
    await cluster.begin(image([partition({ isr: [1, 2] })]));
    await cluster.until(() => cluster.leader(1) === undefined, 1_000);
    cluster.publish(image([partition({ partitionEpoch: 2 })]));
    expect(cluster.leader(1)).toBeUndefined();
    cluster.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 3 })]));
    expect(cluster.leader(1)?.leaderEpoch).toBe(2);
  });

  // The only producer may wait for it, and nobody has anything to say until that one goes on.
  test("records are acknowledged once a proposal that they waited for is refused", async () => {
    let refuse = (): void => undefined;
    cluster.answer = ({ partitions }) =>
      new Promise((resolve) => {
        const error = { code: "INELIGIBLE_REPLICA", message: "" } as const;
        const refused = partitions.map((item) => ({
          topicId: item.topicId,
          partition: item.partition,
          error,
        }));
        refuse = () => resolve({ partitions: refused });
      });
    await cluster.begin(image([partition({ isr: [1, 2] })]));
    await cluster.until(() => cluster.proposals.length > 0, 1_000);
    cluster.log(3).autoSync = false;
    cluster.append(1, "a");
    await cluster.run(500);
    expect(cluster.leader(1)?.highWatermark).toBe(0);
    refuse();
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1, 1_000);
  });

  // Its log may come back without its tail, and what the leader knows of it is of before.
  test.each(["one after the other", "at once"])(
    "a follower whose storage failed joins the ISR only by what it says anew, failure and return heard of %s",
    async (heard) => {
      await cluster.begin(image([partition()]));
      cluster.append(1, "a");
      await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
      const link = (state: "hold" | "open") =>
        cluster.member(1).memory.network.setLink("node-3", "node-1", state);
      link("hold");
      const directories = ["directory", "directory", ""];
      const failed = image([partition({ isr: [1, 2], directories, partitionEpoch: 2 })]);
      if (heard !== "at once") cluster.publish(failed);
      cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 3 })]));
      await cluster.run(1_100);
      expect(cluster.proposals).toEqual([]);
      link("open");
      await cluster.until(() => cluster.proposals.length > 0, 3_000);
    },
  );

  // Each of its reports tells less than the others had reached by then.
  test("a follower with a slower disk joins the ISR though the writes never pause", async () => {
    const behind = { isr: [1, 2], directories: ["directory", "directory", ""] };
    await cluster.begin(image([partition(behind)]));
    const slow = cluster.log(3);
    slow.autoSync = false;
    let written = 0;
    for (let ms = 0; cluster.proposals.length === 0; ms++) {
      expect(ms).toBeLessThan(2_000);
      if (ms === 50) cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
      cluster.append(1, "a");
      await cluster.run(1);
      if (ms % 10 > 0) continue;
      slow.sync(written);
      written = slow.logEndOffset;
    }
  });

  test.each([
    ["stands still", 100],
    ["has gone", 0],
  ])(
    "the high watermark waits a moment for who is about to join the ISR, if it %s",
    async (what, waitMs) => {
      const apart = { isr: [1, 2], directories: ["directory", "directory", ""] };
      await cluster.begin(image([partition(apart)]));
      cluster.log(3).autoSync = false;
      cluster.append(1, "a");
      await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
      cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
      cluster.append(1, "b");
      await cluster.run(20);
      cluster.log(3).sync(1);
      await cluster.run(5);
      cluster.append(1, "c");
      if (what === "has gone") cluster.member(3).memory.node.crash();
      await cluster.run(waitMs);
      expect(cluster.leader(1)?.highWatermark).toBe(2);
      await cluster.until(() => cluster.leader(1)?.highWatermark === 3, waitMs + 20);
    },
  );

  test("the long wait for a joining follower ends once the ISR can commit without it", async () => {
    await cluster.begin(image([partition({ isr: [1], directories: ["directory", "", ""] })]));
    cluster.log(3).autoSync = false;
    cluster.append(1, "a");
    await cluster.until(() => cluster.log(2).durableEndOffset === 1);
    cluster.publish(image([partition({ isr: [1], partitionEpoch: 2 })]));
    cluster.append(1, "b");
    await cluster.run(20);
    cluster.log(3).sync(1);
    await cluster.run(5);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 3 })]));
    await cluster.run(100);
    expect(cluster.leader(1)?.highWatermark).toBe(1);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 2, 120);
  });

  // The network may bring what a stream carried after the follower has given it up for another.
  test("of a follower's streams the one that was opened last counts, whichever speaks first", async () => {
    const now = image([partition()]);
    await cluster.begin(now);
    const open = new Set<string>();
    const accept = (name: string): (() => void) => {
      const stream: PeerStream<ReplicationDown, ReplicationUp> = {
        send: () => true,
        close: () => open.delete(name),
        onMessage: () => undefined,
        onDrain: () => undefined,
        onEnd: () => undefined,
      };
      open.add(name);
      cluster.member(1).manager.accept(stream);
      const { clusterId = "" } = now;
      return () => stream.onMessage({ type: "hello", brokerId: 3, brokerEpoch: 13, clusterId });
    };
    const [older, newer] = [accept("older"), accept("newer")];
    newer();
    older();
    expect([...open]).toEqual(["newer"]);
  });

  // Its stream goes on as if nothing had been.
  test("a replica that is taken away and given back joins the ISR though it heard of neither", async () => {
    await cluster.begin(image([partition()]));
    const away = { replicas: [1, 2], directories: ["directory", "directory"], isr: [1, 2] };
    cluster.publish(image([partition({ ...away, partitionEpoch: 2 })]), 1, 2);
    await cluster.run(50);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 3 })]));
    await cluster.until(() => cluster.proposals.length > 0, 1_000);
  });

  // A request that fits no message would end the broker's session each time that it is sent.
  test("a broker of very many partitions tells the controller of some at a time", async () => {
    const count = LIMITS.partitionsPerReportCount + 100;
    const state = partition({ isr: [1, 2], directories: ["", "directory", "directory"] });
    await cluster.begin(image(Array.from({ length: count }, () => state)));
    const proposed = () => cluster.proposals.map(({ partitions }) => partitions.length);
    await cluster.until(() => proposed().reduce((sum, each) => sum + each, 0) === count);
    expect(Math.max(...proposed())).toBe(LIMITS.partitionsPerReportCount);
    expect(new Set(cluster.assigned.map((item) => item.partition)).size).toBe(count);
    expect(Math.max(...cluster.assignedAtOnce)).toBe(LIMITS.partitionsPerReportCount);
  });

  test("a follower whose stream is gone for two seconds leaves the ISR", async () => {
    await cluster.begin(image([partition()]));
    cluster.member(3).memory.node.crash();
    await cluster.run(1_500);
    expect(cluster.proposals).toEqual([]);
    await cluster.until(() => cluster.proposals.length > 0, 2_500);
    const item = cluster.proposals[0]?.partitions[0];
    expect(item?.newIsr).toEqual([
      { brokerId: 1, brokerEpoch: 11 },
      { brokerId: 2, brokerEpoch: 12 },
    ]);
    expect(item?.leaderEpoch).toBe(1);
    cluster.append(1, "a");
    await cluster.run(200);
    // The change is accepted, but not yet known here: the old ISR still counts.
    expect(cluster.leader(1)?.highWatermark).toBe(0);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]), 1, 2);
    expect(cluster.leader(1)?.highWatermark).toBe(1);
  });

  test("a leader that dies is known as lost at once, and one that lives only until it is back", async () => {
    const lost = () => [...cluster.member(2).manager.justLostLeaders()];
    await cluster.begin(image([partition()]));
    expect(lost()).toEqual([]);
    cluster.member(2).memory.network.resetConnections("node-1", "node-2");
    await cluster.until(() => lost().length > 0, 100);
    cluster.append(1, "a");
    await cluster.until(() => lost().length === 0, 500);
    cluster.member(1).memory.node.crash();
    await cluster.until(() => lost().length > 0, 100);
    expect(lost()).toEqual([1]);
    // Nobody says that it died: then this broker alone is cut off, and clients may yet reach it.
    await cluster.until(() => lost().length === 0, 2_000);
  });

  test("a batch arrives though a slow link takes ten seconds for it", async () => {
    await cluster.begin(image([partition()]));
    const quality = { minMs: 0, meanMs: 0, bytesPerSecond: 100_000 };
    cluster.member(1).memory.network.setQuality([["node-1", "node-2"]], quality);
    cluster.append(1, "a".repeat(1_000_000));
    await cluster.until(() => cluster.log(2).durableEndOffset === 1, 120_000);
  });

  test("many partitions share a stream and all arrive", async () => {
    await cluster.begin(image(Array.from({ length: 40 }, () => partition())));
    for (let round = 0; round < 3; round++) {
      for (let index = 0; index < 40; index++) cluster.append(1, `${round}`, index);
    }
    await cluster.until(() =>
      Array.from({ length: 40 }, (_, index) => cluster.leader(1, index)?.highWatermark).every(
        (highWatermark) => highWatermark === 3,
      ),
    );
  });
});

describe("leader epochs", () => {
  test("a new leader's follower cuts what the old one had more, by epochs", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    // The old leader appends while nobody hears it, and is deposed.
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]), 2, 3);
    await cluster.run(50);
    cluster.append(1, "lost");
    cluster.append(1, "lost too");
    cluster.append(2, "b");
    await cluster.run(50);
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]), 1);
    await cluster.until(() => cluster.leader(2)?.highWatermark === 2);
    expect(texts(1)).toEqual(texts(2));
    expect(cluster.log(1).operations).toEqual(["truncate 1"]);
  });

  test("a follower whose metadata is ahead of the leader's waits, and is served when it is there", async () => {
    await cluster.begin(image([partition()]));
    const next = image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]);
    cluster.publish(next, 1, 3);
    await cluster.run(500);
    cluster.publish(next, 2);
    cluster.append(2, "a");
    await cluster.until(() => cluster.leader(2)?.highWatermark === 1, 100);
  });

  test("a follower that waited for its leader joins the ISR though nothing is appended", async () => {
    await cluster.begin(image([partition({ isr: [1, 2] })]));
    const next = { leader: 2, leaderEpoch: 2, partitionEpoch: 2, isr: [2] };
    cluster.publish(image([partition(next)]), 1, 3);
    await cluster.run(500);
    cluster.publish(image([partition(next)]), 2);
    await cluster.until(() => cluster.proposals.length > 0, 1_000);
  });

  // Copying may take hours, and before the move one replica was as many as there could be.
  test("a partition with one replica takes records while it is moved", async () => {
    const moving = { replicas: [2, 1], adding: [2], removing: [1], isr: [1] };
    await cluster.begin(image([partition({ ...moving, directories: ["", "directory"] })]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
  });

  test("what waits for an acknowledgement is told when the leader falls", async () => {
    await cluster.begin(image([partition()]));
    cluster.log(3).autoSync = false;
    cluster.append(1, "a");
    const settled: (ErrorCode | undefined)[] = [];
    cluster.leader(1)?.waitForHighWatermark({
      endOffset: 1,
      deadlineMs: 1e9,
      settle: (error) => settled.push(error),
    });
    await cluster.run(50);
    expect(settled).toEqual([]);
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(settled).toEqual(["NOT_LEADER_OR_FOLLOWER"]);
  });

  test("nothing is led in an epoch that is older than this life", async () => {
    // Broker 1's first image names it leader: decided for the life before.
    cluster.publish(image([partition()]));
    await cluster.run(50);
    expect(cluster.leader(1)).toBeUndefined();
    cluster.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(cluster.leader(1)?.leaderEpoch).toBe(2);
  });

  test("committed records are not given up to a leader that lacks them", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    cluster.append(1, "b");
    await cluster.until(() => cluster.member(3).manager.get("topic-id", 0)?.highWatermark === 2);
    // Broker 2 loses everything and yet is elected, which a controller must not do.
    await cluster.log(2).resetTo(0);
    const emptied = cluster.log(2);
    emptied.fail();
    await cluster.until(() => cluster.log(2) !== emptied);
    await cluster.run(1);
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    cluster.append(2, "c");
    await cluster.run(500);
    expect(texts(3)).toHaveLength(2);
    expect(
      cluster.member(3).memory.logs.map(({ level, message }) => `${level} ${message}`),
    ).toContain("error the leader lacks committed records; refusing to truncate");
    const isDiverged = () => cluster.member(3).manager.get("topic-id", 0)?.follower?.isDiverged;
    expect(isDiverged()).toBe(true);
    expect(cluster.member(3).manager.divergedCount).toBe(1);
    // Once an unclean election is on record the leader's log counts.
    cluster.publish(
      image([partition({ leader: 2, leaderEpoch: 3, partitionEpoch: 3 })], {
        uncleanElectionsCount: 1,
      }),
    );
    await cluster.until(() => cluster.log(3).durableEndOffset === 1);
    expect(texts(3)).toEqual(texts(2));
    expect(isDiverged()).toBe(false);
    expect(cluster.member(3).manager.divergedCount).toBe(0);
  });

  test("a replica of which everything was deleted has nothing to keep from such a leader", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    await cluster.leader(1)?.raiseLogStart(1);
    await cluster.until(() => cluster.log(3).logStartOffset === 1);
    await cluster.log(2).resetTo(0);
    const emptied = cluster.log(2);
    emptied.fail();
    await cluster.until(() => cluster.log(2) !== emptied);
    await cluster.run(1);
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    cluster.append(2, "b");
    await cluster.until(() => cluster.log(3).durableEndOffset === 1);
    await cluster.run(500);
    expect(texts(3)).toEqual(texts(2));
  });
});

test("retention may be looked for less often than a timer can wait", async () => {
  cluster = await ReplicaCluster.start(Number.MAX_SAFE_INTEGER);
  await cluster.begin(image([partition()]));
  expect(cluster.leader(1)).toBeDefined();
});

test("a replica that is not assigned here goes, if need be at a later look", async () => {
  await cluster.begin(image([partition()]));
  const { logs } = cluster.member(2);
  // What it is like after an attempt that failed.
  const gone = { topic: "gone", topicId: "GGGGGGGGGGGGGGGGGGGGGG", partition: 0 };
  logs.replicas = [{ ...gone, directoryId: "directory" }];
  await cluster.until(() => logs.deleted.length > 0, 600_000);
  expect(logs.deleted).toEqual([`${gone.topicId}-0`]);
});

describe("log start", () => {
  test("followers take over what delete-records removed", async () => {
    await cluster.begin(image([partition()]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    await cluster.leader(1)?.raiseLogStart(2);
    await cluster.until(() => cluster.log(2).logStartOffset === 2);
    await cluster.until(() => cluster.log(3).logStartOffset === 2);
    await expect(cluster.leader(1)?.raiseLogStart(4)).rejects.toMatchObject({
      code: "OFFSET_OUT_OF_RANGE",
    });
  });

  test("delete-records waits for every replica in sync, and for no other", async () => {
    await cluster.begin(image([partition()]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    cluster.holdBack(3);
    let settled = false;
    const deadlineMs = cluster.member(1).memory.ports.clock.monotonicMs() + 60_000;
    const deleted = cluster.leader(1)?.deleteBefore(2, deadlineMs);
    deleted?.then(
      () => {
        settled = true;
      },
      () => undefined,
    );
    await cluster.until(() => cluster.log(2).logStartOffset === 2);
    await cluster.run(100);
    expect(settled).toBe(false);
    expect(cluster.leader(1)?.lowWatermark).toBe(0);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    await deleted;
    expect(cluster.leader(1)?.lowWatermark).toBe(2);
  });

  test("delete-records waits for nobody whose retention has removed the records already", async () => {
    cluster = await ReplicaCluster.start(1_000);
    await cluster.begin(image([partition()]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    for (const id of [2, 3, 1]) {
      cluster.log(id).expiredUpTo = 3;
      await cluster.until(() => cluster.log(id).logStartOffset === 3);
    }
    await cluster.until(() => cluster.leader(1)?.lowWatermark === 3);
  });

  test.each([
    { slow: 1, change: "the leader has become a follower" },
    { slow: 2, change: "a follower has become the leader" },
  ])("a deletion counts if it ends after $change", async ({ slow }) => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    const log = cluster.log(slow);
    const raise = log.raiseLogStart.bind(log);
    let finish = (): void => undefined;
    const written = new Promise<void>((resolve) => {
      finish = resolve;
    });
    log.raiseLogStart = (offset) => written.then(() => raise(offset));
    const deleting = cluster.leader(1)?.raiseLogStart(1);
    await cluster.run(500);
    cluster.publish(image([partition({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 })]));
    await cluster.run(500);
    finish();
    await deleting;
    if (slow === 1) await cluster.leader(2)?.raiseLogStart(1);
    await cluster.until(() => cluster.leader(2)?.lowWatermark === 1);
  });

  test("delete-records that comes to no end in time is refused", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    cluster.holdBack(3);
    const deadlineMs = cluster.member(1).memory.ports.clock.monotonicMs() + 500;
    const refusal = expect(cluster.leader(1)?.deleteBefore(1, deadlineMs)).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    await cluster.run(600);
    await refusal;
  });

  test("a follower that ends below the leader's start begins anew there", async () => {
    await cluster.begin(image([partition({ replicas: [1, 2], isr: [1, 2] })]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    await cluster.leader(1)?.raiseLogStart(2);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    await cluster.run(1);
    await cluster.until(() => cluster.log(3).logEndOffset === 3);
    expect(cluster.log(3).logStartOffset).toBe(2);
  });

  // With everything deleted no batch shows the follower that it asks too low.
  test("a follower of a log of which nothing is left joins the ISR though nothing is appended", async () => {
    await cluster.begin(image([partition({ replicas: [1, 2], isr: [1, 2] })]));
    for (const text of ["a", "b", "c"]) cluster.append(1, text);
    await cluster.until(() => cluster.leader(1)?.highWatermark === 3);
    await cluster.leader(1)?.raiseLogStart(3);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    await cluster.until(() => cluster.proposals.length > 0, 1_000);
    expect(cluster.log(3).logStartOffset).toBe(3);
    expect(cluster.log(3).logEndOffset).toBe(3);
  });
});

describe("storage errors", () => {
  test("a follower whose disk is full is reported, and catches up when there is space", async () => {
    await cluster.begin(image([partition()]));
    cluster.log(3).full = true;
    cluster.append(1, "a");
    await cluster.until(() => cluster.failed.length > 0);
    expect(cluster.failed).toEqual(["topic-id-0"]);
    cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    // Out of the ISR it is nobody's concern: it tries again and again, and says nothing.
    await cluster.run(10_000);
    expect(cluster.failed).toHaveLength(1);
    cluster.log(3).full = false;
    await cluster.until(() => cluster.log(3).durableEndOffset === 1);
  });

  test("a leader whose disk is full is reported, unless nobody could take over", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    cluster.log(1).full = true;
    expect(() => cluster.append(1, "b")).toThrow("the disk is full");
    await cluster.until(() => cluster.failed.length === 1);
    // What it has is still read.
    expect(cluster.leader(1)?.highWatermark).toBe(1);

    cluster.publish(image([partition({ isr: [1], partitionEpoch: 2 })]));
    await cluster.run(5_000);
    expect(() => cluster.append(1, "c")).toThrow("the disk is full");
    await cluster.run(1_000);
    expect(cluster.failed).toHaveLength(1);
  });

  test("a failed follower is reported, reopened, and catches up", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    cluster.member(3).logs.failOpens = 2;
    cluster.log(3).fail();
    await cluster.until(() => cluster.failed.length > 0);
    expect(cluster.failed).toEqual(["topic-id-0"]);
    cluster.append(1, "b");
    await cluster.until(() => cluster.log(3).durableEndOffset === 2, 20_000);
  });

  // Set aside while it counts, a log could be the last that had what was acknowledged.
  test("a log that cannot be read is given up only once its replica is out of ISR and ELR", async () => {
    await cluster.begin(image([partition()]));
    const { logs } = cluster.member(3);
    const attempts = async (): Promise<boolean | undefined> => {
      const { length } = logs.rebuildable;
      await cluster.until(() => logs.rebuildable.length > length + 1, 60_000);
      return logs.rebuildable.at(-1)?.();
    };
    logs.failOpens = 100;
    cluster.log(3).fail();
    expect(await attempts()).toBe(false);
    cluster.publish(image([partition({ isr: [1], elr: [3], partitionEpoch: 2 })]));
    expect(await attempts()).toBe(false);
    // What two acknowledged lies on one disk without it, and the error may pass.
    const needed = image([partition({ isr: [1], failed: [3], partitionEpoch: 3 })]);
    cluster.publish(needed);
    expect(await attempts()).toBe(false);
    cluster.publish(image([partition({ isr: [1], partitionEpoch: 4 })]));
    expect(await attempts()).toBe(true);
    // The leader goes while a bad disk is being read.
    const attempt = logs.rebuildable.at(-1);
    cluster.publish(
      image([partition({ isr: [], leader: NONE, leaderEpoch: 2, partitionEpoch: 5 })]),
    );
    expect(attempt?.()).toBe(false);
    cluster.publish(needed);
    expect(await attempts()).toBe(false);
    await cluster.run(300_000);
    expect(await attempts()).toBe(true);
  });

  test("a failed leader does not lead again in its epoch, only in a newer one", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    cluster.log(1).fail();
    expect(cluster.leader(1)).toBeUndefined();
    await cluster.run(5_000);
    expect(cluster.member(1).manager.get("topic-id", 0)?.log).toBeDefined();
    expect(cluster.leader(1)).toBeUndefined();
    cluster.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(cluster.leader(1)?.leaderEpoch).toBe(2);
  });

  // An election that took the log for whole must not make an emptied one the leader.
  test("a log that lost records leads only once the controller knows", async () => {
    await cluster.begin(image([partition()]));
    cluster.append(1, "a");
    await cluster.until(() => cluster.leader(1)?.highWatermark === 1);
    cluster.member(1).logs.lost.add("topic-id-0");
    cluster.log(1).fail();
    await cluster.until(() => cluster.assigned.length > 0);
    expect(cluster.assigned).toMatchObject([{ lost: true }]);
    cluster.publish(image([partition({ leaderEpoch: 2, partitionEpoch: 2 })]));
    expect(cluster.leader(1)).toBeUndefined();
    // The controller answered that it knew from index 100 on.
    cluster.publish({
      ...image([partition({ leaderEpoch: 3, partitionEpoch: 3 })]),
      index: 100,
    });
    expect(cluster.leader(1)?.leaderEpoch).toBe(3);
  });

  // By the second time it may be in sync again, and would leave the ISR for it.
  test("that a log lost records is told once, though metadata comes before the answer", async () => {
    await cluster.begin(image([partition()]));
    cluster.member(3).logs.lost.add("topic-id-0");
    cluster.onAssigned = () =>
      cluster.publish(image([partition({ isr: [1, 2], partitionEpoch: 2 })]));
    cluster.log(3).fail();
    await cluster.until(() => cluster.assigned.length > 0);
    await cluster.run(1_000);
    expect(cluster.assigned).toMatchObject([{ lost: true }]);
  });

  test("a topic that is deleted takes its logs with it", async () => {
    await cluster.begin(image([partition()]));
    cluster.publish(image([], { topics: new Map(), topicIds: new Map() }));
    await cluster.run(100);
    for (const { logs } of cluster.members) expect(logs.deleted).toEqual(["topic-id-0"]);
  });
});
