/** Requests with records, from the commands to a cluster behind a slow link. */
import { expect, it } from "vitest";
import { grpcMirrorTarget } from "../../../src/cli/mirror/grpc-target.ts";
import type { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import type { CallOptions } from "../../../src/client/cluster/transport.ts";

it("gives a copier's append the time that it needs beside five others at 1 Mbit/s", async () => {
  const timeouts: number[] = [];
  const call = async (_name: string, _request: unknown, { timeoutMs }: CallOptions) => {
    timeouts.push(timeoutMs);
    return { partitions: [] };
  };
  const cluster = { keepTopics() {}, connection: () => ({ call }) } as unknown as ClusterClient;
  const target = grpcMirrorTarget(cluster, 30_000);
  const append = { topic: "t", topicId: "", partition: 0, baseOffset: 0, startOffset: 0 };
  for (const bytes of [0, 4 << 20])
    await target.append(1, [{ ...append, batches: new Uint8Array(bytes) }]);
  expect(timeouts[0]).toBe(15_000);
  expect(timeouts[1]).toBeGreaterThan((6 * (4 << 20)) / 125);
});
