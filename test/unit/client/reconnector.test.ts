import { expect, onTestFinished, test } from "vitest";
import { ClusterClient } from "../../../src/client/cluster/cluster-client.ts";
import { Reconnector } from "../../../src/client/cluster/reconnector.ts";
import { createMemoryPorts } from "../../../tools/support/memory-ports.ts";
import { MemoryCluster } from "./memory-cluster.ts";

test.each(["metadata", "a leader hint"])(
  "a broker that was fenced for long is connected as soon as %s names it",
  async (source) => {
    const { ports, world } = createMemoryPorts({ auto: false });
    const transport = new MemoryCluster();
    transport.createTopic("events", 1);
    const environment = { transport, clock: ports.clock, timers: ports.timers };
    const client = new ClusterClient({ bootstrapServers: "memory:2", environment });
    onTestFinished(() => client.close());
    const refresh = (): Promise<unknown> =>
      client.refresh(["events"], { timeoutMs: 1_000, allowAutoTopicCreation: false });
    const connected: number[] = [];
    const { signal } = new AbortController();

    await refresh();
    transport.kill(1);
    new Reconnector(client, signal, (id) => connected.push(id)).start(1);
    await refresh();
    await world.runFor(3_000);
    transport.dead.delete(1);
    await world.runFor(7_000);
    expect(connected).toEqual([]);

    if (source === "metadata") await refresh();
    else client.takeHint("events", 0, { brokerId: 1, leaderEpoch: 2, host: "memory", port: 1 });
    await world.runFor(1);
    expect(connected).toEqual([1]);
  },
);
