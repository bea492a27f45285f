/** Counts the keys of the topic "input", in windows or in total, into the topic that has its name. */
import { codecs, Streams, Topology, topic } from "../../../src/streams/index.ts";

const [bootstrapServers = "", applicationId = "", stateDir = "", mode] = process.argv.slice(2);
const text = { key: codecs.string, value: codecs.string };
const topology = new Topology();
const input = topology.stream(topic("input", text));
const counts =
  mode === "windows"
    ? input
        .window({ sizeMs: 60_000 })
        .count("counts")
        .toStream()
        .map(({ value }) => String(value))
    : input.count("counts").toStream().map(String);
counts.to(topic(applicationId, text));
await new Streams(topology, {
  bootstrapServers,
  applicationId,
  stateDir,
}).run();
