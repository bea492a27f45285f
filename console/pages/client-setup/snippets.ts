/** Programs that write a record to this cluster and read it back. */
import { commandLine, quote } from "../../lib/command-line.ts";
import { KAFKA_CLIENTS } from "./kafka-snippets.ts";
import { type Client, lines, type Step, type Target, text } from "./target.ts";

function installPackage({ version }: Target): readonly Step[] {
  return [
    {
      about: "The package is not on a public registry. Make its tarball in a clone of Ottla:",
      code: "npm ci && npm pack",
    },
    {
      about: "Copy the tarball to your project, and install it with Node 26 or later:",
      code: `npm install ./ottla-${version}.tgz`,
    },
  ];
}

const NODE: Client = {
  id: "node",
  label: "Node SDK",
  protocol: "grpc",
  about: "The ottla package, over gRPC.",
  install: installPackage,
  file: { name: "hello.mjs", run: "node hello.mjs" },
  snippet: ({ caFile, login, servers, topic }) => `import { Consumer, Producer } from "ottla";

${lines(
  "const connection = {",
  `  bootstrapServers: ${text(servers)},`,
  caFile && `  tls: { caFile: ${text(caFile)} },`,
  login && `  auth: { username: ${text(login.user)}, password: process.env.OTTLA_PASSWORD },`,
  "};",
)}

const producer = new Producer(connection);
await producer.send({ topic: ${text(topic)}, key: "alice", value: "hello" });
await producer.close();

const consumer = new Consumer({ ...connection, groupId: "demo-node" });
await consumer.subscribe({ topics: [${text(topic)}] });
for await (const { partition, offset, value } of consumer) {
  console.log(partition, offset, value && Buffer.from(value).toString());
}`,
};

const COMMAND: Client = {
  id: "command",
  label: "Command",
  protocol: "grpc",
  about: "The ottla command, over gRPC. In a project that has the package, run it as npx ottla.",
  snippet: ({ credentials, servers, topic }) => {
    const connection = { b: servers, ...credentials };
    return `echo hello | ${commandLine("produce", [topic], { key: "alice", ...connection })}

${commandLine("consume", [topic], { from: "beginning", until: "end", ...connection })}`;
  },
};

const CURL: Client = {
  id: "curl",
  label: "curl",
  protocol: "http",
  about: "Any broker answers the HTTP API for the whole cluster.",
  snippet: ({ caFile, login, servers, topic }) => {
    const url = `${servers}/api/v1/topics/${encodeURIComponent(topic)}/records`;
    const trust = caFile ? ` --cacert ${quote(caFile)}` : "";
    const curl = `curl${trust}${login ? ` --user ${quote(login.user)}:"$OTTLA_PASSWORD"` : ""}`;
    return `${curl} ${quote(url)} \\
  -H 'Content-Type: application/json' -d '{"key":"alice","value":{"greeting":"hello"}}'

${curl} ${quote(`${url}?last=10`)}

# Live tail
${curl} -N -H 'Accept: text/event-stream' ${quote(url)}`;
  },
};

export const CLIENTS: readonly Client[] = [NODE, COMMAND, CURL, ...KAFKA_CLIENTS];
