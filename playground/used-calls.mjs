/** This esbuild plugin leaves out the codecs and handlers of the calls that the page never makes. */
import { readdirSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";

/** The folders whose code makes calls in the page. It has neither `Admin` nor the clients of queues. */
const CALLERS = [
  "playground/lessons",
  "playground/run",
  "src/client/cluster",
  "src/client/consumer",
  "src/client/observability",
  "src/client/producer",
  "src/simulation/transport",
];

/** A row of `METHODS` or `UNARY_METHODS`, with its call's name and its two messages. */
const CALL =
  /^ +(\w+): \{ .*request: (?:CODECS\.|\{ encode: encode)(\w+).*response: (?:CODECS\.|.+\(read)(\w+).* \},$/gm;
/** A row of a table of the broker's handlers. */
const HANDLER = /^ {2}([A-Z][a-z]\w+): \w+,$/gm;
/** A row of `CODECS`. */
const CODEC = /^ {2}(\w+): \{ encode: .+$/gm;
/** A message or enum of protobufjs's output, and one of a message's functions. */
const TYPE = /^( {8})v1\.(\w+) = \(function[\s\S]*?^\1\}\)\(\);$/gm;
const FUNCTION = /^( {12})(\w+)\.(create|encode|decode) = function[\s\S]*?^\1\};$/gm;

const read = (path) => readFileSync(path, "utf8");
const sourcesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .filter((name) => name.endsWith(".ts"))
    .map((name) => join(folder, name));

export function usedCalls() {
  const api = read("src/gen/ottla.api.js");
  const types = read("src/gen/ottla.js");
  const callers = CALLERS.flatMap(sourcesIn).map(read).join("");
  const isCalled = (name) => callers.includes(`"${name}"`);
  const rows = [...api.matchAll(CALL)];
  const calls = rows.filter(([, name]) => isCalled(name));
  const unused = new Set(rows.map(([, name]) => name).filter((name) => !isCalled(name)));

  const sources = new Map([...types.matchAll(TYPE)].map(([source, , name]) => [name, source]));
  function withFieldTypes(names) {
    const found = new Set(names);
    for (const name of found) {
      for (const [, field] of sources.get(name).matchAll(/\$root\.ottla\.v1\.(\w+)/g)) {
        found.add(field);
      }
    }
    return found;
  }
  const requests = withFieldTypes(calls.map(([, , request]) => request));
  const responses = withFieldTypes(calls.map(([, , , response]) => response));
  const isSent = (name) => requests.has(name) || responses.has(name);

  const withoutCalls = (source) => source.replace(CALL, (row, name) => (isCalled(name) ? row : ""));
  const files = {
    "ottla.api.js": withoutCalls(api),
    // The broker's decoders read only requests.
    "ottla.codecs.js": withoutCalls(read("src/gen/ottla.codecs.js")).replace(CODEC, (row, name) => {
      if (requests.has(name)) return row;
      return responses.has(name) ? row.replace(/, decode: .+/, " },") : "";
    }),
    // Only the broker's encoders come from here. Enums stay, because brokers read them as they load.
    "ottla.js": types
      .replace(TYPE, (source, _, name) =>
        isSent(name) || source.includes("valuesById") ? source : "",
      )
      .replace(FUNCTION, (source, _, name, kind) =>
        kind === "encode" && responses.has(name) ? source : "",
      ),
  };

  return {
    name: "used-calls",
    setup({ onLoad }) {
      onLoad({ filter: /gen.ottla(?:\.api|\.codecs)?\.js$/ }, ({ path }) => ({
        contents: files[basename(path)],
      }));
      onLoad({ filter: /api.grpc.methods.[\w-]+\.ts$/ }, ({ path }) => ({
        contents: read(path).replace(HANDLER, (row, name) => (unused.has(name) ? "" : row)),
        loader: "ts",
      }));
    },
  };
}
