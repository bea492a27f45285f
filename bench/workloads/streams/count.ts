/** The application of each `Mode`, with the build in `root`. It reads "input" and "other", and writes the topic that has its name. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as StreamsModule from "../../../src/streams/index.ts";
import type { Mode } from "./stage.ts";

type Texts = StreamsModule.Stream<string, string>;

const [bootstrapServers = "", applicationId = "", stateDir = "", mode, grace, interval, root = ""] =
  process.argv.slice(2);
const { codecs, Streams, Topology, topic }: typeof StreamsModule = await import(
  pathToFileURL(join(root, "dist/streams/index.js")).href
);
const graceMs = Number(grace);
const text = { key: codecs.string, value: codecs.string };
const topology = new Topology();
const input = topology.stream(topic("input", text));
const moved = (): Texts => input.keyBy("moved", (_, { key }) => `${key}x`, text);
const windowed = (stream: Texts): Texts =>
  stream
    .window({ sizeMs: 60_000, graceMs })
    .count("counts")
    .toStream()
    .map(({ value }) => String(value));
let counts: StreamsModule.Table<string, number> | undefined;
const totals = (): Texts => {
  counts = input.count("counts");
  return counts.toStream().map(String);
};
const pair = (left: string, right: string): string => left + right;
const steps: Record<Mode, () => Texts> = {
  totals,
  scan: totals,
  windows: () => windowed(input),
  keyBy: () => windowed(moved()),
  loop: () => windowed(input.merge(moved())),
  table: () => input.join(topology.table(topic("other", text)), pair),
  join: () =>
    input.join(topology.stream(topic("other", text)), pair, {
      name: "pairs",
      withinMs: 5,
      graceMs,
      left: codecs.string,
      right: codecs.string,
    }),
};
steps[mode as Mode]().to(topic(applicationId, text));
const app = new Streams(topology, {
  bootstrapServers,
  applicationId,
  stateDir,
  commitIntervalMs: interval === "default" ? undefined : Number(interval),
});
const running = app.run();
if (mode === "scan") {
  let rows = 0;
  for await (const _ of app.query(counts!).rows()) rows++;
  console.log(rows);
}
await running;
