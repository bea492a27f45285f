/** Counts the keys of the topic "input" into the topic that has its name, with the build in `root`. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as StreamsModule from "../../../src/streams/index.ts";

const [bootstrapServers = "", applicationId = "", stateDir = "", mode, root = ""] =
  process.argv.slice(2);
const { codecs, Streams, Topology, topic }: typeof StreamsModule = await import(
  pathToFileURL(join(root, "dist/streams/index.js")).href
);
const text = { key: codecs.string, value: codecs.string };
const topology = new Topology();
const source = topology.stream(topic("input", text));
const isMoved = mode === "keyBy" || mode === "loop";
const moved = isMoved ? source.keyBy("moved", (_, { key }) => `${key}x`, text) : source;
const input = mode === "loop" ? source.merge(moved) : moved;
const counts =
  mode === "totals"
    ? input.count("counts").toStream().map(String)
    : input
        .window({ sizeMs: 60_000, graceMs: 0 })
        .count("counts")
        .toStream()
        .map(({ value }) => String(value));
counts.to(topic(applicationId, text));
await new Streams(topology, {
  bootstrapServers,
  applicationId,
  stateDir,
}).run();
