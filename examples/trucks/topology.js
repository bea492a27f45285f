// From the trucks' reports: the distance per truck and minute, an alert when a truck goes silent,
// and a table of all trucks for a map.
import { codecs, Topology, topic } from "ottla/streams";
import { z } from "zod";

const SILENT_MS = 120_000;

// `meters` is the distance since the truck's previous report.
const Report = z.object({
  atMs: z.number(),
  latitude: z.number(),
  longitude: z.number(),
  meters: z.number(),
});
const Marker = Report.extend({ driver: z.string() });

// The key of every topic is the truck's id.
const reportCodecs = { key: codecs.string, value: codecs.json(Report) };
const driverCodecs = { key: codecs.string, value: codecs.json(z.object({ name: z.string() })) };
const resultCodecs = { key: codecs.string, value: codecs.json() };

export const topology = new Topology();

const own = topology.stream(topic("truck-reports", reportCodecs), {
  timestamp: ({ atMs }) => atMs,
});
// librdkafka puts keys in other partitions than the SDK does, so these must move before the join.
const partners = topology
  .stream(topic("partner-reports", reportCodecs), { timestamp: ({ atMs }) => atMs })
  .keyBy("placed", (_, { key }) => key, reportCodecs);
// With the time 0, a driver also applies to reports that are older than the row.
const drivers = topology.table(topic("truck-drivers", driverCodecs), { timestamp: () => 0 });

const reports = own
  .merge(partners)
  .join(drivers, (report, { name }) => ({ ...report, driver: name }));

reports
  .window({ sizeMs: 60_000, graceMs: 30_000 })
  .aggregate("distances", {
    initial: () => 0,
    add: (sum, { meters }) => sum + meters,
    value: codecs.json(z.number()),
  })
  .final()
  .map(({ startMs, value }) => ({ minute: new Date(startMs).toISOString(), meters: value }))
  .to(topic("truck-distances", resultCodecs));

reports
  .process("silence", {
    state: codecs.json(Marker),
    onRecord: (report, { state }) =>
      state && state.atMs > report.atMs ? {} : { state: report, timerMs: report.atMs + SILENT_MS },
    onTimer: ({ state }) => ({
      emit: state
        ? [{ driver: state.driver, silentSince: new Date(state.atMs).toISOString() }]
        : [],
    }),
  })
  .to(topic("truck-alerts", resultCodecs));

// Each truck's newest report, with the total of its meters.
export const markers = reports.aggregate("markers", {
  initial: () => ({ atMs: 0, latitude: 0, longitude: 0, meters: 0, driver: "" }),
  add: (marker, report) => ({
    ...(marker.atMs > report.atMs ? marker : report),
    meters: marker.meters + report.meters,
  }),
  value: codecs.json(Marker),
});
