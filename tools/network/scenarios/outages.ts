/** Links and firewalls that lose packets without a reset. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Stage } from "../stage/stage.ts";
import type { Scenario } from "./scenario.ts";

const BLIPS_MS = [300, 1_500, 4_000];
const NAT_IDLE_MS = 8_000;
const UNREACHABLE_MS = 30_000;

/** The victim's own connections work, but each attempt to reach it is dropped. */
async function unreachable(stage: Stage, victim: number): Promise<void> {
  const { cluster, network } = stage;
  const host = cluster.host(victim);
  await network.oneWay(network.hosts, host, { dropsSyn: true });
  await network.forgetConnections(network.hosts, host);
  await Promise.all([
    stage.workGoesOn(`while broker ${victim} is unreachable`),
    sleep(UNREACHABLE_MS),
  ]);
  await stage.workGoesOn("later");
  stage.expectNoFencing(cluster.ids.filter((id) => id !== victim));
  await network.oneWay(network.hosts, host, { dropsSyn: false });
  await stage.isHealthy("when it is reachable again");
}

export const OUTAGES: readonly Scenario[] = [
  {
    name: "blips",
    description: "each host in turn is cut off for 0.3, 1.5 and 4 s",
    setup: { roundTripMs: 20 },
    async play(stage) {
      const { network } = stage;
      await stage.startClients();
      for (const ms of BLIPS_MS) {
        for (const host of network.hosts) {
          stage.note(`${host.name} is cut off for ${ms} ms`);
          await network.between(host, network.hosts, { cut: true });
          await sleep(ms);
          await network.between(host, network.hosts, { cut: false });
          await sleep(1_000);
        }
        await stage.isHealthy(`after blips of ${ms} ms`);
        // A fenced leader's locks end with it, so its jobs cannot be acknowledged.
        if (stage.logged("fencing a broker").length === 0) stage.expectNo("failed operation");
      }
    },
  },
  {
    name: "nat-idle",
    description: "a NAT between all hosts forgets connections that are idle for 8 s",
    async play(stage) {
      const { network } = stage;
      await network.between(network.hosts, network.hosts, { forgetAfterMs: NAT_IDLE_MS });
      await stage.startClients();
      await stage.idle(3 * NAT_IDLE_MS);
      await stage.workGoesOn("after the idle time");
      await stage.isHealthy("after the idle time");
      stage.expectNo("failed operation");
      stage.expectNoFencing();
    },
  },
  {
    name: "nat-restart",
    description: "a NAT forgets all connections of the client, and then those between the brokers",
    async play(stage) {
      const { cluster, network } = stage;
      await stage.startClients();
      await network.forgetConnections(network.client, cluster.hosts);
      await stage.workGoesOn("after the client's connections are lost");
      await network.forgetConnections(cluster.hosts, cluster.hosts);
      await stage.workGoesOn("after the brokers' connections are lost");
      await stage.isHealthy("in the end");
    },
  },
  {
    name: "unreachable-broker",
    description: "a broker can dial out, but cannot be reached",
    async play(stage) {
      await stage.startClients();
      await unreachable(stage, ((await stage.controller()) % stage.cluster.ids.length) + 1);
    },
  },
  {
    name: "unreachable-controller",
    description: "the active controller can dial out, but cannot be reached",
    async play(stage) {
      await stage.startClients();
      await unreachable(stage, await stage.controller());
    },
  },
];
