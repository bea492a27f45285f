// From the reports of trucks: the last position of each, its speeds per minute, and speeding alerts
// with the driver's name. docs/streams.md explains each step.
import { codecs, Topology, topic } from "ottla/streams";
import { z } from "zod";

const SPEED_LIMIT_KMH = 90;

const position = codecs.json(
  z.object({ latitude: z.number(), longitude: z.number(), kmh: z.number() }),
);
const driver = codecs.json(z.object({ name: z.string() }));
const speedSum = codecs.json(z.object({ reports: z.number(), total: z.number(), top: z.number() }));

// The key of every topic is the truck's id.
export const positionsTopic = topic("fleet-positions", { key: codecs.string, value: position });
export const driversTopic = topic("fleet-drivers", { key: codecs.string, value: driver });
export const speedsTopic = topic("fleet-speeds", { key: codecs.string, value: codecs.json() });
export const alertsTopic = topic("fleet-alerts", { key: codecs.string, value: codecs.json() });
export const DEAD_LETTERS = "fleet-dead-letters";

export const topology = new Topology();

export const lastPositions = topology.table(positionsTopic);
const reports = lastPositions.toStream().filter((report) => report !== null);

reports
  .window({ sizeMs: 60_000, graceMs: 5_000 })
  .aggregate("speeds", {
    initial: () => ({ reports: 0, total: 0, top: 0 }),
    add: (sum, { kmh }) => ({
      reports: sum.reports + 1,
      total: sum.total + kmh,
      top: Math.max(sum.top, kmh),
    }),
    value: speedSum,
  })
  .final()
  .map(({ startMs, value }) => ({
    minute: new Date(startMs).toISOString(),
    averageKmh: Math.round(value.total / value.reports),
    topKmh: value.top,
  }))
  .to(speedsTopic);

reports
  .filter(({ kmh }) => kmh > SPEED_LIMIT_KMH)
  .leftJoin(topology.table(driversTopic), ({ kmh }, row) => ({ kmh, driver: row?.name ?? null }))
  .to(alertsTopic);
