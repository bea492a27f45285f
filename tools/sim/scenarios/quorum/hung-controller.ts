/** The active controller's disk hangs: the other voters commit entries that it cannot apply. */
import { NONE } from "../../../../src/core/model/ids.ts";
import { scenario } from "../script/script.ts";

const QUORUM = [1, 2, 3];

export const hungController = scenario(
  "hung-controller",
  "the active controller's disk hangs: another voter takes over, and requests are answered",
  { brokers: 5, voters: QUORUM.length, replicas: [4, 5], minIsr: 1 },
  async (script) => {
    const old = script.controller;
    script.broker(old).node.disk.hang(20_000);
    const partitionsCount = NONE;
    const replicationFactor = NONE;
    const topic = { name: "second", partitionsCount, replicationFactor, configs: {} };
    const topics = [{ ...topic, assignment: [[4, 5]] }];
    const called = script.clients.call(4, "create topic", (api) =>
      api.controller("create-topics", { topics, validateOnly: false }, 15_000),
    );
    await script.until("somebody answers", () => called.settled, 8_000);
    const error = called.value?.topics[0]?.error?.code;
    script.expect(
      "the topic exists",
      error === undefined || error === "TOPIC_ALREADY_EXISTS",
      error,
    );
    await script.until("another voter is the controller", () => script.controller !== old, 500);
    await script.wait(20_000);
  },
);
