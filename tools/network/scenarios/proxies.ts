/** Clients reach the brokers through a proxy, which reloads and closes idle connections. */
import { setTimeout as sleep } from "node:timers/promises";
import { TOPICS } from "../clients/workload.ts";
import { HAPROXY } from "../proxies/haproxy.ts";
import { NGINX } from "../proxies/nginx.ts";
import type { Stage } from "../stage/stage.ts";
import { PATIENT_CONTROLLER, type Scenario } from "./scenario.ts";

/** Longer than the timeouts of both proxies for HTTP. */
const IDLE_MS = 70_000;
const RELOAD_MS = 3_000;
const BULK_MEGABYTES = 10;

async function play(stage: Stage): Promise<void> {
  const { cluster } = stage;
  await stage.startClients();
  void stage.clients.bulk({ topic: TOPICS.events, goesOn: (sent) => sent < BULK_MEGABYTES });
  stage.reloadProxy();
  await sleep(RELOAD_MS);
  await stage.workGoesOn("after a reload");
  await stage.idle(IDLE_MS);
  await stage.workGoesOn("after the idle time");
  stage.expectNo("failed operation");
  // The proxy still accepts connections for a dead broker.
  const victim = await stage.controller();
  await cluster.stop(victim);
  await stage.workGoesOn(`without broker ${victim}`).finally(() => cluster.launch(victim));
  await stage.isHealthy("after its restart");
}

export const PROXIES: readonly Scenario[] = [NGINX, HAPROXY].flatMap((program) =>
  (["tcp", "http"] as const).map((mode) => ({
    name: `${program.program[0]}-${mode}`,
    description: `a proxy of ${mode === "tcp" ? "TCP" : "gRPC and HTTP"}: a reload, idle clients and a dead broker`,
    setup: { proxy: { program, mode }, settings: PATIENT_CONTROLLER },
    play,
  })),
);
