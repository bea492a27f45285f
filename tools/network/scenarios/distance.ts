/** Links that work, but are long or lossy. */
import { setTimeout as sleep } from "node:timers/promises";
import { TOPICS } from "../clients/workload.ts";
import type { Stage } from "../stage/stage.ts";
import { PATIENT_CONTROLLER, type Scenario } from "./scenario.ts";

const STEADY_MS = 20_000;

/** Resolves when the producer has written this much, and fails if that takes longer than `timeoutMs`. */
async function writeBulk(
  stage: Stage,
  {
    megabytes,
    partitions,
    timeoutMs,
  }: { megabytes: number; partitions?: number[]; timeoutMs?: number },
): Promise<void> {
  let obstacles = ["the producer is still writing"];
  const goesOn = (sent: number): boolean => sent < megabytes;
  void stage.clients
    .bulk({ topic: TOPICS.events, goesOn, ...(partitions && { partitions }) })
    .then(() => {
      obstacles = [];
    });
  await stage.eventually(`${megabytes} MB are acknowledged`, () => obstacles, timeoutMs);
}

async function workSteadily(stage: Stage): Promise<void> {
  await stage.startClients();
  await Promise.all([writeBulk(stage, { megabytes: 6 }), sleep(STEADY_MS)]);
  await stage.workGoesOn("after the bulk data");
  await stage.isHealthy("at the end");
  await stage.expectCalm();
}

export const DISTANCE: readonly Scenario[] = [
  ...[20, 70].map((roundTripMs) => ({
    name: `delay-${roundTripMs}`,
    description: `${roundTripMs} ms between all hosts`,
    setup: { roundTripMs },
    play: workSteadily,
  })),
  {
    name: "loss",
    description: "20 ms and 1 % loss between all hosts",
    setup: { roundTripMs: 20 },
    async play(stage) {
      await stage.network.between(stage.network.hosts, stage.network.hosts, { loss: 0.01 });
      await workSteadily(stage);
    },
  },
  {
    name: "distant-client",
    description: "a client that is 300 ms away writes bulk data to one broker",
    quick: true,
    setup: { settings: PATIENT_CONTROLLER },
    async play(stage) {
      const { cluster, network } = stage;
      await stage.startClients();
      await network.between(network.client, cluster.hosts, { roundTripMs: 300 });
      // With HTTP/2's initial window of 64 KiB, this would take 92 s on any machine.
      await writeBulk(stage, { megabytes: 20, partitions: [0], timeoutMs: 60_000 });
      await stage.workGoesOn("after the bulk data");
      stage.expectNo("failed operation");
    },
  },
  {
    name: "distant-broker",
    description: "one broker is 35 ms away, is set aside during a congestion, and comes back",
    async play(stage) {
      const { cluster, network } = stage;
      const move = (roundTripMs: number): Promise<void> =>
        network.between(cluster.host(3), network.hosts, { roundTripMs });
      await move(35);
      await stage.startClients();
      // The controller judges the last 40 s.
      await sleep(45_000);
      await stage.isHealthy("at 35 ms");
      await move(200);
      await stage.eventually("broker 3 is set aside at 200 ms", () =>
        stage.logged("setting a broker aside").some(({ broker }) => broker === 3)
          ? []
          : ["it is not"],
      );
      await stage.workGoesOn("during the congestion");
      await move(35);
      await stage.isHealthy("at 35 ms again");
      stage.expectNo("failed operation");
      stage.expectNoFencing();
    },
  },
];
