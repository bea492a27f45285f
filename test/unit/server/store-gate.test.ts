import { expect, it } from "vitest";
import type { BrokerRegistration } from "../../../src/core/metadata/image.ts";
import type { ClusterId } from "../../../src/core/model/ids.ts";
import type { ObjectStore } from "../../../src/ports/object-store.ts";
import { StoreGate } from "../../../src/server/tiering/store-gate.ts";
import type { SimBucket } from "../../../src/simulation/world/objects/sim-bucket.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";

const BYTES = [Uint8Array.of(1)];

function setUp(fencedById: Record<number, boolean>) {
  const { ports, world, bucket } = createMemoryPorts({
    auto: false,
    storeUrl: "s3://sim?region=sim",
  });
  const image = () => ({
    clusterId: "c" as ClusterId,
    brokers: new Map(
      Object.entries(fencedById).map(([id, fenced]) => [
        Number(id),
        { id: Number(id), fenced } as BrokerRegistration,
      ]),
    ),
  });
  const startNode = (id: number): StoreGate => {
    const gate = new StoreGate(ports, ports.objects as ObjectStore, id);
    gate.start(image);
    return gate;
  };
  return { world, bucket: bucket as SimBucket, startNode };
}

it("refuses changes, and names the node, until every running node has left its mark", async () => {
  const { world, bucket, startNode } = setUp({ 1: false, 2: false, 3: true });
  const gate = startNode(1);
  const refusal = {
    code: "REMOTE_STORAGE_UNAVAILABLE",
    message: expect.stringContaining("has no mark of node 2;"),
  };
  await expect(world.settle(gate.put("c/a", BYTES))).rejects.toMatchObject(refusal);
  await expect(world.settle(gate.delete("c/nodes/1"))).rejects.toMatchObject(refusal);
  expect([gate.isVerified, ...bucket.objects.keys()]).toEqual([false, "c/nodes/1"]);
  startNode(2);
  await world.settle(gate.put("c/a", BYTES));
  expect([gate.isVerified, bucket.objects.has("c/a")]).toEqual([true, true]);
});

it("does not open on a fenced node, whose view of the others may be old", async () => {
  const fenced = { 1: true };
  const { world, startNode } = setUp(fenced);
  const gate = startNode(1);
  await world.runFor(10_000);
  expect(gate.isVerified).toBe(false);
  fenced[1] = false;
  await world.runFor(1_000);
  expect(gate.isVerified).toBe(true);
});

it("opens once a store that was down is back, unless it was closed", async () => {
  const { world, bucket, startNode } = setUp({ 1: false });
  bucket.faults = { failPercent: 100 };
  const [gate, closed] = [startNode(1), startNode(1)];
  await expect(world.settle(gate.put("c/a", BYTES))).rejects.toThrow("does not write");
  closed.close();
  bucket.heal();
  await world.runFor(10_000);
  expect([gate.isVerified, closed.isVerified]).toEqual([true, false]);
});

it("opens on a locked bucket after a lost response, and again after a restart", async () => {
  const { world, bucket, startNode } = setUp({ 1: false });
  bucket.lockMs = Number.POSITIVE_INFINITY;
  bucket.faults = { lostAnswerPercent: 50 };
  for (const _start of [1, 2]) {
    const gate = startNode(1);
    await world.runFor(60_000);
    expect(gate.isVerified).toBe(true);
  }
  expect(bucket.callsCount.put).toBe(1);
});
