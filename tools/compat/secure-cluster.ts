/** Three brokers that accept every login, and a user who may write to one of two topics. */
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { exportJWK, generateKeyPair, SignJWT } from "jose";
import { PACKAGE_ROOT } from "../../src/adapters/system/package-root.ts";
import { Admin } from "../../src/client/index.ts";
import { freePorts } from "../../src/main/local-cluster.ts";
import { clientFiles } from "../../src/main/security/layout.ts";
import { startCluster } from "../../src/testing/index.ts";
import { run } from "./programs.ts";

export const SASL_MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const;
export const [ALLOWED, DENIED] = ["allowed", "denied"];
const USER = "alice";
const ISSUER = "https://login.example.com";
const IDS = [1, 2, 3];
const LISTENERS = ["SASL_SSL", "SSL", "GRPC_SSL", "HTTPS", "INTERNAL"] as const;

export interface Login {
  /** A SASL mechanism, or "SSL" for a client certificate. For Java, "SSL" has a key store's type after it. */
  readonly mechanism: string;
  readonly servers: string;
  /** The record to send. */
  readonly value: string;
}

export type Request = SecureCluster["credentials"] & {
  readonly logins: readonly Login[];
  readonly topics: readonly string[];
};

export type SecureCluster = Awaited<ReturnType<typeof startSecureCluster>>;

export async function startSecureCluster(directory: string) {
  const { privateKey, publicKey } = await generateKeyPair("RS256");
  const keySet = join(directory, "jwks.json");
  const header = { alg: "RS256", kid: "compat" };
  writeFileSync(keySet, JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), ...header }] }));
  const token = await new SignJWT({ sub: USER, iss: ISSUER, aud: "ottla" })
    .setProtectedHeader(header)
    .setIssuedAt()
    .setExpirationTime("1h")
    .sign(privateKey);
  // `startCluster` has no SSL listener, so all addresses are chosen here.
  const ports = await freePorts(IDS.length * LISTENERS.length);
  const address = (id: number, name: (typeof LISTENERS)[number]): string =>
    `127.0.0.1:${ports[(id - 1) * LISTENERS.length + LISTENERS.indexOf(name)]}`;
  const listenersOf = (id: number) => LISTENERS.map((name) => `${name}://${address(id, name)}`);
  const cluster = await startCluster({
    secure: true,
    properties: {
      "controller.quorum.voters": IDS.map((id) => `${id}@${address(id, "INTERNAL")}`).join(),
      "listener.name.ssl.ssl.client.auth": "required",
      "sasl.enabled.mechanisms": SASL_MECHANISMS.join(),
      "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(keySet).href,
      "sasl.oauthbearer.expected.issuer": ISSUER,
      "sasl.oauthbearer.expected.audience": "ottla",
    },
    brokerProperties: Object.fromEntries(
      IDS.map((id) => [id, { listeners: listenersOf(id).join() }]),
    ),
  });
  const { security } = cluster;
  const ottla = [process.execPath, join(PACKAGE_ROOT, "dist", "cli", "ottla.cjs")];
  await run([...ottla, "security", "issue", USER, "--directory", security.directory]);
  const { cert: certFile, key: keyFile } = clientFiles(security.directory, USER);
  const bootstrapServers = IDS.map((id) => address(id, "GRPC_SSL"));
  const clientOptions = { ...cluster.clientOptions, bootstrapServers };
  const password = randomUUID();
  await using admin = new Admin(clientOptions);
  await admin.createUser(USER, password);
  const write = { resourceType: "topic", resourceName: ALLOWED, operation: "write" } as const;
  await admin.createAcls(
    [USER, `CN=${USER}`].map((name) => ({ ...write, principal: `User:${name}` })),
  );
  await admin.createTopics([ALLOWED, DENIED].map((name) => ({ name, partitions: 1 })));
  return {
    security,
    /** Of `ALLOWED` and `DENIED`. */
    async recordsCounts(): Promise<readonly number[]> {
      await using reader = new Admin(clientOptions);
      const ends = await reader.listOffsets(
        [ALLOWED, DENIED].map((topic) => ({ topic, partition: 0, offset: "end" as const })),
      );
      return ends.map(({ offset }) => Number(offset));
    },
    credentials: { caFile: security.caFile, certFile, keyFile, username: USER, password, token },
    serversFor: (mechanism: string): string =>
      IDS.map((id) => address(id, mechanism.startsWith("SSL") ? "SSL" : "SASL_SSL")).join(),
    [Symbol.asyncDispose]: () => cluster.stop(),
  };
}
