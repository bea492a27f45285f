/**
 * Every client logs in to one secure cluster with each mechanism that it has. With each login it sends
 * a record to a topic that it may write, and one to a topic that it may not.
 *
 * A program of `clients/` reads a `Request` as JSON, and prints "ok" or the error for each login and topic.
 */
import { join } from "node:path";
import { installPipPython } from "./confluent-kafka.ts";
import { buildGoProgram } from "./go-clients.ts";
import { checkSecurityTools, javaLogins } from "./java-security.ts";
import { installPlatformatic } from "./platformatic.ts";
import { PROGRAMS } from "./program-client.ts";
import { run } from "./programs.ts";
import {
  ALLOWED,
  DENIED,
  type Login,
  type Request,
  SASL_MECHANISMS,
  type SecureCluster,
  startSecureCluster,
} from "./secure-cluster.ts";
import { check, type Suite, type SuiteContext } from "./suite.ts";

const MECHANISMS: readonly string[] = [...SASL_MECHANISMS, "SSL"];
const WITHOUT_TOKENS = MECHANISMS.filter((name) => name !== "OAUTHBEARER");
const REFUSED = /topic.?authorization|not authorized to access (topics|this topic)/i;

/** Returns the lines that a program prints. */
type Send = (request: Request) => Promise<readonly string[]>;

interface LoginClient {
  readonly name: string;
  readonly mechanisms?: readonly string[];
  install(context: SuiteContext): Promise<Send>;
}

function program(...command: readonly string[]): Send {
  return async (request) =>
    (await run(command, { input: JSON.stringify(request) })).stdout.trim().split("\n");
}

function goLogins(name: string): LoginClient {
  return {
    name,
    install: async ({ directory }) => program(await buildGoProgram(name, directory), "logins"),
  };
}

const PYTHON_PROGRAM = join(PROGRAMS, "confluent-kafka-logins.py");
const NODE_PROGRAM = join(PROGRAMS, "logins.mjs");

const CLIENTS: readonly LoginClient[] = [
  {
    name: "kcat",
    // It has no way to pass a signed token.
    mechanisms: WITHOUT_TOKENS,
    install: () => run(["kcat", "-V"]).then(() => sendWithKcat),
  },
  {
    name: "confluent-kafka (Debian)",
    async install() {
      await run(["/usr/bin/python3", "-c", "import confluent_kafka"]);
      return program("/usr/bin/python3", PYTHON_PROGRAM);
    },
  },
  {
    name: "confluent-kafka (pip)",
    install: async ({ cacheDirectory }) =>
      program(await installPipPython(cacheDirectory), PYTHON_PROGRAM),
  },
  {
    name: "@platformatic/kafka",
    install: async ({ cacheDirectory }) =>
      program(process.execPath, NODE_PROGRAM, await installPlatformatic(cacheDirectory)),
  },
  { name: "kafkajs", install: async () => program(process.execPath, NODE_PROGRAM) },
  goLogins("franz-go"),
  goLogins("sarama"),
  { ...goLogins("kafka-go"), mechanisms: WITHOUT_TOKENS },
  { name: "Java", mechanisms: [...SASL_MECHANISMS, "SSL JKS", "SSL PKCS12"], install: javaLogins },
];

function kcatFor(request: Request, login: Login) {
  const { mechanism, servers } = login;
  const properties =
    mechanism === "SSL"
      ? [
          "security.protocol=SSL",
          `ssl.certificate.location=${request.certFile}`,
          `ssl.key.location=${request.keyFile}`,
        ]
      : [
          "security.protocol=SASL_SSL",
          `sasl.mechanism=${mechanism}`,
          `sasl.username=${request.username}`,
          `sasl.password=${request.password}`,
        ];
  const all = [...properties, `ssl.ca.location=${request.caFile}`];
  return ["kcat", "-b", servers, ...all.flatMap((property) => ["-X", property])];
}

async function sendWithKcat(request: Request): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const login of request.logins) {
    for (const topic of request.topics) {
      const command = [...kcatFor(request, login), "-P", "-t", topic];
      const sent = run(command, { input: `${login.value}\n`, timeoutMs: 30_000 });
      lines.push(await sent.then(() => "ok", String));
    }
  }
  return lines;
}

async function checkClient(
  context: SuiteContext,
  cluster: SecureCluster,
  { name, mechanisms = MECHANISMS }: LoginClient,
  send: Send,
): Promise<void> {
  const logins = mechanisms.map((mechanism) => ({
    mechanism,
    servers: cluster.serversFor(mechanism),
    value: `${name} ${mechanism}`.replaceAll(/\W+/g, "-"),
  }));
  const before = await cluster.recordsCounts();
  const lines = await send({ ...cluster.credentials, logins, topics: [ALLOWED, DENIED] });
  for (const [index, { mechanism }] of logins.entries()) {
    const [allowed = "nothing", denied = "nothing"] = lines.slice(2 * index);
    context.checks.expect(`${name}: ${mechanism}`, [
      ...(allowed === "ok" ? [] : [`the allowed topic: ${allowed}`]),
      ...(REFUSED.test(denied) ? [] : [`the denied topic: ${denied}`]),
    ]);
  }
  await check(context, `${name}: only the allowed records are stored`, async () => {
    const counts = (await cluster.recordsCounts()).map((count, at) => count - (before[at] ?? 0));
    return counts.join() === `${logins.length},0` ? [] : [`the topics got ${counts} records`];
  });
}

export function loginsSuite(reportNotRun: (name: string, reason: unknown) => void): Suite {
  return {
    name: "logins",
    install: async (context) => async () => {
      await using cluster = await startSecureCluster(context.directory);
      for (const client of CLIENTS) {
        const name = `logins of ${client.name}`;
        const send = await client.install(context).catch((thrown) => reportNotRun(name, thrown));
        if (send === undefined) continue;
        await checkClient(context, cluster, client, send).catch((thrown: unknown) =>
          context.checks.fail(name, String(thrown)),
        );
      }
      await checkSecurityTools(context, cluster, reportNotRun);
    },
  };
}
