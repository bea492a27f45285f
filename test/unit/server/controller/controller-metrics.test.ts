import { expect, test, vi } from "vitest";
import { showCluster } from "../../../../src/server/controller/controller-metrics.ts";

test("each broker that is not fenced has a series that says whether it is set aside", () => {
  const brokers = new Map([1, 2, 3].map((id) => [id, { id, fenced: id === 3 }]));
  const setAside = [2, 3].map((brokerId) => ({ brokerId, cause: "disk" }));
  const set = vi.fn();
  showCluster(set, { brokers, topics: new Map() } as never, setAside as never);
  const gauge = "ottla_controller_broker_set_aside";
  expect(set.mock.calls.filter(([name]) => name === gauge)).toEqual([
    [gauge, { broker: "1", cause: "none" }, 0],
    [gauge, { broker: "2", cause: "disk" }, 1],
  ]);
});
