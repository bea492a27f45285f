/** IPv6 and TLS. A broker restarts, so that every kind of connection is opened twice. */
import type { Stage } from "../stage/stage.ts";
import type { Scenario } from "./scenario.ts";

async function play(stage: Stage): Promise<void> {
  await stage.startClients();
  const victim = await stage.controller();
  await stage.cluster.stop(victim, "SIGTERM");
  stage.cluster.launch(victim);
  await stage.workGoesOn(`after broker ${victim} has shut down`);
  await stage.isHealthy("after its restart");
}

export const ADDRESSES: readonly Scenario[] = [
  {
    name: "ipv6-names",
    description: "names that have only IPv6 addresses",
    setup: { ipv6: true },
    play,
  },
  {
    name: "ipv6-literals",
    description: "IPv6 addresses instead of names",
    setup: { ipv6: true, literals: true },
    play,
  },
  {
    name: "ipv6-literals-tls",
    description: "the same, with certificates for the addresses",
    setup: { ipv6: true, literals: true, tls: true },
    play,
  },
  {
    name: "tls",
    description: "TLS on all connections, with 20 ms",
    setup: { tls: true, roundTripMs: 20 },
    play,
  },
];
