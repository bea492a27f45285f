/** The simulated instances of a case's application, which query each other while they run. */
import assert from "node:assert/strict";
import type { Prng } from "../../src/core/base/prng.ts";
import type { SimulatedProcess, Simulation } from "../../src/simulation/index.ts";
import * as library from "../../src/streams/index.ts";
import type { Case, Value } from "./case.ts";
import { type Application, applicationOf } from "./topology.ts";

export const ATTEMPTS_TOPIC = "attempts";

const NUMBERS = { key: library.codecs.string, value: library.codecs.json<number>() };

export interface Instances {
  readonly workers: SimulatedProcess;
  /** The values that queries have read from the table behind `ATTEMPTS_TOPIC`. */
  readonly seenAttempts: ReadonlySet<number | undefined>;
  query(table: string, key: string): Promise<number | undefined>;
}

export function startInstances(
  sim: Simulation,
  given: Case,
  instances: number,
  prng: Prng,
): Instances {
  const running = new Map<string, Application & { readonly app: library.Streams }>();
  const fetch: library.QueryFetch = async (url) => {
    const answer = { status: 503, body: "" };
    await running.get(new URL(url).hostname)?.app.handler(
      { method: "GET", url },
      {
        writeHead: (status) => Object.assign(answer, { status }),
        end: (body) => Object.assign(answer, { body }),
      },
    );
    return { status: answer.status, text: async () => answer.body };
  };
  const seenAttempts = new Set<number | undefined>();
  let attempt = 0;
  const ignore = (): void => undefined;
  const log = (_: object, message: string): void => sim.log(message);
  const workers = sim.process(
    "worker",
    async ({ clientOptions, instance, signal, sleep }) => {
      const { topology, nodes } = applicationOf(library, given, sleep);
      // A repeated record gives another value here, so an aborted one can be recognized.
      const first = nodes.get(given.steps[0]!.name)!;
      const stream: library.Stream<string, Value> = "toStream" in first ? first.toStream() : first;
      const attempts = stream.aggregate("attempts", {
        initial: () => 0,
        add: () => ++attempt,
        value: NUMBERS.value,
      });
      attempts.toStream().to(library.topic(ATTEMPTS_TOPIC, NUMBERS));
      const app = new library.Streams(topology, {
        ...clientOptions,
        applicationId: "app",
        stateDir: "state",
        advertisedUrl: `http://worker${instance}`,
        fetch,
        logger: { debug: ignore, info: ignore, warn: log, error: log },
        sessionTimeoutMs: 6_000,
      });
      running.set(`worker${instance}`, { app, topology, nodes });
      signal.addEventListener("abort", () => app.close());
      setInterval(() => {
        app
          .query(attempts)
          .get(`k${prng.below(3)}`)
          .then(
            (value) => seenAttempts.add(value),
            ({ code }) => assert.match(code, /^(REQUEST_TIMED_OUT|CLOSED)$/),
          );
      }, 250);
      // An instance that starts while no broker answers gives up, and a supervisor restarts it.
      await app.run().catch((error) => {
        if (error.code !== "NO_BROKER_REACHABLE") throw error;
        workers.crash({ instance });
      });
    },
    { instances },
  );
  const query: Instances["query"] = (table, key) => {
    const { app, nodes } = running.get("worker0")!;
    return app.query(nodes.get(table) as library.Table<string, number>).get(key);
  };
  return { workers, seenAttempts, query };
}
