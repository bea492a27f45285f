/** The active controller's host vanishes, hangs or moves. Its peers get no reset. */

import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { PORTS } from "../hosts/cluster.ts";
import type { Stage } from "../stage/stage.ts";
import type { Scenario } from "./scenario.ts";

/** Long enough for all peers to give up their connections and to dial again. */
const AWAY_MS = 15_000;
const SILENT_SERVER = `for (const port of ${JSON.stringify(Object.values(PORTS))})
  require("node:net").createServer((socket) => socket.on("error", () => {}).resume()).listen(port);`;

/** `fault` calls `away` while the broker is gone, and then brings it back. */
function losingTheController(
  fault: (stage: Stage, victim: number, away: () => Promise<unknown>) => Promise<void>,
): Scenario["play"] {
  return async (stage) => {
    await stage.startClients();
    const victim = await stage.controller();
    // The broker comes back after a failed check too, so that the history can be checked.
    let failure: unknown;
    const away = (): Promise<unknown> =>
      Promise.all([stage.workGoesOn(`without broker ${victim}`), sleep(AWAY_MS)]).catch(
        (thrown: unknown) => (failure = thrown),
      );
    await fault(stage, victim, away);
    if (failure !== undefined) throw failure;
    await stage.isHealthy(`after broker ${victim} is back`);
  };
}

function vanishing(newAddress: boolean): Scenario["play"] {
  return losingTheController(async ({ cluster }, victim, away) => {
    await cluster.host(victim).vanish();
    await cluster.stop(victim);
    await away();
    await cluster.host(victim).boot({ newAddress });
    cluster.launch(victim);
  });
}

export const LOST_HOSTS: readonly Scenario[] = [
  {
    name: "vanish",
    description: "a host loses power, and returns at its address",
    play: vanishing(false),
  },
  {
    name: "new-address",
    description: "a host loses power, and returns at another address",
    play: vanishing(true),
  },
  {
    name: "new-address-tls",
    description: "the same with TLS, IPv6 and 20 ms",
    quick: true,
    setup: { tls: true, ipv6: true, roundTripMs: 20 },
    play: vanishing(true),
  },
  {
    name: "frozen",
    description: "a broker is stopped with SIGSTOP, while its kernel keeps accepting connections",
    play: losingTheController(async ({ cluster }, victim, away) => {
      cluster.signal(victim, "SIGSTOP");
      await away();
      cluster.signal(victim, "SIGCONT");
    }),
  },
  ...[false, true].map((tls) => ({
    name: tls ? "silent-tls" : "silent",
    description: tls
      ? "the same with TLS"
      : "a host accepts connections and stays silent, until it is reset",
    quick: !tls,
    setup: { tls },
    play: losingTheController(async ({ cluster }, victim, away) => {
      const host = cluster.host(victim);
      await host.vanish();
      await cluster.stop(victim);
      await host.boot();
      const silent = host.spawn([process.execPath, "-e", SILENT_SERVER], { stdio: "inherit" });
      await away();
      await host.vanish();
      silent.kill("SIGKILL");
      await once(silent, "exit");
      await host.boot();
      cluster.launch(victim);
    }),
  })),
];
