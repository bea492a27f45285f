import { expect, test } from "vitest";
import { keepingMost, topicDefaults } from "../../../../src/core/tier/inherited-settings.ts";

test("a broker reports the topic settings that its properties and dynamic settings change", () => {
  expect(topicDefaults({ properties: new Map() })).toEqual({});
  const sources = {
    properties: new Map(Object.entries({ "log.retention.hours": "-1", "log.roll.ms": "1" })),
    allBrokers: new Map([["log.cleanup.policy", "compact"]]),
    broker: new Map([["log.roll.ms", "2"]]),
  };
  expect(topicDefaults(sources)).toEqual({
    "retention.ms": "-1",
    "cleanup.policy": "compact",
    "segment.ms": "2",
  });
});

test.each([
  ["retention.ms", "1000", "-1", "-1"],
  ["retention.ms", "1000", undefined, "604800000"],
  ["retention.bytes", "9", "10", "10"],
  ["cleanup.policy", "compact", undefined, "compact"],
  ["cleanup.policy", "compact,delete", undefined, "delete"],
  ["unclean.leader.election.enable", "true", undefined, "false"],
])("leaders with %s of %s and %s yield %s", (key, one, other, expected) => {
  const brokers = [{ [key]: one }, other === undefined ? {} : { [key]: other }];
  expect(keepingMost(brokers)).toEqual({ [key]: expected });
  expect(keepingMost(brokers.reverse())).toEqual({ [key]: expected });
});
