import { getEventListeners } from "node:events";
import { Consumer, OttlaError, Producer } from "ottla";
import { simulate } from "ottla/simulation";
import { expect, test } from "vitest";

const small = { brokers: 1, topics: ["t"] };

test("concurrent calls share one abort listener, as on the real transport", async () => {
  await simulate(small, async ({ clientOptions }) => {
    const connection = clientOptions.environment.transport.connect({
      host: "broker-1",
      port: 9192,
    });
    const { signal } = new AbortController();
    const calls = Array.from({ length: 20 }, () =>
      connection.call("FindCoordinator", { groupIds: ["g"] }, { signal, timeoutMs: 10_000 }),
    );
    expect(getEventListeners(signal, "abort")).toHaveLength(1);
    await Promise.all(calls);
    expect(getEventListeners(signal, "abort")).toHaveLength(0);
  });
});

test("with random faults, a new client outlasts the longest fault of a single broker", async () => {
  await simulate({ ...small, seeds: 1, faults: ["brokers"] }, async (sim) => {
    await sim.heal();
    await sim.killBroker(1);
    setTimeout(() => sim.startBroker(1), 6_000);
    await new Producer(sim.clientOptions).send({ topic: "t", value: "a" });
  });
});

test("a consumer keeps retrying while the cluster lists no broker", async () => {
  await simulate(small, async ({ clientOptions }) => {
    await new Producer(clientOptions).send({ topic: "t", value: "a" });
    const fencedUntilMs = Date.now() + 1_000;
    const { transport } = clientOptions.environment;
    const connect = transport.connect.bind(transport);
    transport.connect = (address) => {
      const connection = connect(address);
      const call = connection.call.bind(connection);
      connection.call = async (name, request, options) => {
        const response = await call(name, request, options);
        if (Date.now() > fencedUntilMs) return response;
        if (name === "Metadata") return { ...response, brokers: [] };
        throw new OttlaError("COORDINATOR_NOT_AVAILABLE", "the only broker is fenced");
      };
      return connection;
    };
    const consumer = new Consumer({ ...clientOptions, groupId: "g", autoOffsetReset: "earliest" });
    await consumer.subscribe({ topics: ["t"] });
    for await (const _ of consumer) break;
  });
});
