// Tests the topology without a broker: npx vitest run examples/fleet
import { TestDriver } from "ottla/streams";
import { expect, it } from "vitest";
import {
  alertsTopic,
  driversTopic,
  lastPositions,
  positionsTopic,
  speedsTopic,
  topology,
} from "./topology.js";

function report(seconds: number, kmh: number) {
  return {
    key: "truck-1",
    value: { latitude: 48, longitude: 11, kmh },
    timestamp: seconds * 1_000,
  };
}

it("reports a minute's speeds once its grace period is over", async () => {
  const test = new TestDriver(topology);
  await test.send(positionsTopic, [report(10, 60), report(62, 50), report(59, 80)]);
  expect(await test.read(speedsTopic)).toEqual([]);
  await test.send(positionsTopic, report(65, 40));
  expect(await test.read(speedsTopic)).toMatchObject([{ value: { averageKmh: 70, topKmh: 80 } }]);
  expect(await test.query(lastPositions).get("truck-1")).toMatchObject({ kmh: 40 });
});

it("names the driver in an alert, if the truck has one", async () => {
  const test = new TestDriver(topology);
  await test.send(positionsTopic, report(1, 95));
  await test.send(driversTopic, { key: "truck-1", value: { name: "alice" } });
  await test.send(positionsTopic, [report(2, 90), report(3, 100)]);
  expect((await test.read(alertsTopic)).map(({ value }) => value)).toEqual([
    { kmh: 95, driver: null },
    { kmh: 100, driver: "alice" },
  ]);
});
