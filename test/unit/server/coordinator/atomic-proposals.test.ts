/** A leader change can keep one batch and lose the next, so a proposal must never span two. */
import { expect, test } from "vitest";
import {
  PROPOSAL_MAX_BYTES,
  type Proposal,
  ProposalQueue,
} from "../../../../src/core/coordinator/proposal-queue.ts";
import { LIMITS } from "../../../../src/core/model/limits.ts";
import {
  type Batch,
  compressionOf,
  lastOffset,
  splitBatches,
} from "../../../../src/core/record/batch.ts";
import { sealBatches } from "../../../../src/server/coordinator/batches.ts";
import { GroupCluster, groupImage, OFFSETS_ID, TOPIC } from "./group-cluster.ts";

function proposalOf(count: number, valueBytes: number): Proposal {
  return Array.from({ length: count }, () => ({
    key: Uint8Array.of(1),
    value: new Uint8Array(valueBytes),
  }));
}

function recordsCount({ header }: Batch): number {
  return lastOffset(header) - header.baseOffset + 1;
}

/** Commits offsets 1 to `count` in one request, and returns the batches that it appended. */
async function commit(
  groups: GroupCluster,
  count: number,
  metadataBytes: number,
): Promise<readonly Batch[]> {
  const log = groups.cluster.member(1).logs.get(OFFSETS_ID, 0);
  const before = log.batches.length;
  const metadata = "x".repeat(metadataBytes);
  const offsets = Array.from({ length: count }, (_, index) => ({
    topic: TOPIC,
    partition: 0,
    offset: index + 1,
    leaderEpoch: -1,
    metadata,
    retentionMs: -1,
  }));
  const request = { groupId: "g", generationId: -1, memberId: "", groupInstanceId: null, offsets };
  await groups.cluster.until(
    () => groups.coordinatorOf(1).listGroups({ states: [] }).error === undefined,
  );
  const result = await groups.settle(groups.coordinatorOf(1).offsetCommit(request));
  expect(result.error).toBeUndefined();
  return log.batches.slice(before);
}

test.each(["none", "gzip"] as const)("batches end only between proposals (%s)", async (codec) => {
  const groups = await GroupCluster.start();
  const { ports } = groups.cluster.member(1).memory;
  const proposals = [40, 10, 30, 200, 1, 2].map((count) => proposalOf(count, 1_000));
  const sealed = await groups.settle(sealBatches(proposals, ports, codec));
  expect(sealed.flatMap((bytes) => [...splitBatches(bytes)]).map(recordsCount)).toEqual([
    50, 30, 200, 3,
  ]);
});

test("a batch that compression would push over the limit is stored uncompressed", async () => {
  const { clock, codecs } = (await GroupCluster.start()).cluster.member(1).memory.ports;
  const enlarging = { ...codecs, compress: async () => new Uint8Array(LIMITS.batchBytes) };
  const sealed = await sealBatches([proposalOf(1, 10)], { clock, codecs: enlarging }, "gzip");
  const batches = sealed.flatMap((bytes) => [...splitBatches(bytes)]);
  expect(batches.map(({ header }) => compressionOf(header))).toEqual(["none"]);
});

test("the queue refuses a proposal that no batch can hold", () => {
  const queue = new ProposalQueue<string>({ commitTimeoutMs: 1, timedOut: (answer) => answer });
  expect(() => queue.propose(proposalOf(1, PROPOSAL_MAX_BYTES))).toThrow("does not fit one batch");
  expect(queue.take()).toBeUndefined();
});

test("a commit of 400 kB is one batch", async () => {
  const batches = await commit(await GroupCluster.start(), 100, 4_000);
  expect(batches.map(recordsCount)).toEqual([100]);
});

test("a commit that exceeds the batch limit is split, and the next coordinator loads all of it", async () => {
  const groups = await GroupCluster.start();
  const batches = await commit(groups, 4_000, 4_096);
  expect(batches.length).toBe(2);
  for (const { bytes } of batches) expect(bytes.length).toBeLessThanOrEqual(LIMITS.batchBytes);
  groups.publish(groupImage({ leader: 2, leaderEpoch: 2, partitionEpoch: 2 }));
  const next = groups.coordinatorOf(2);
  await groups.cluster.until(() => next.listGroups({ states: [] }).groups.length > 0);
  const fetched = await next.offsetFetch({ groupId: "g", partitions: null, requireStable: true });
  expect(fetched.partitions.map(({ offset }) => offset)).toEqual([4_000]);
});
