/** A fake broker with users, and an authenticator built from real settings. */
import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { remove } from "../../../../../src/adapters/disk/busy-files.ts";
import { createNodePorts } from "../../../../../src/adapters/node-ports.ts";
import type { Listener } from "../../../../../src/core/config/broker-config.ts";
import { parseBrokerConfig } from "../../../../../src/core/config/parse-broker-config.ts";
import type { MetadataImage } from "../../../../../src/core/metadata/image.ts";
import { SCRAM_MECHANISMS } from "../../../../../src/core/security/scram-credential.ts";
import { openAuthenticator } from "../../../../../src/main/logins.ts";
import type { Caller } from "../../../../../src/server/operations/caller.ts";
import { scramCredential } from "../../../../../tools/support/scram-client.ts";
import { AUDIENCE, ISSUER, oauthProvider } from "../../../../support/oauth-provider.ts";
import { fakeBroker, HeldTimers, IMAGE } from "../../../api/listener-fixture.ts";

export const PASSWORDS = { alice: "alice-sécret", admin: "admin-secret", jaas: "jaas-secret" };
const MECHANISMS = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER";

export type LoginFixture = Awaited<ReturnType<typeof openLogins>>;

export async function openLogins(
  protocol: Listener["protocol"],
  settings: Record<string, string> = {},
) {
  const directory = mkdtempSync(join(tmpdir(), "ottla-login-"));
  const provider = await oauthProvider();
  writeFileSync(join(directory, "keys.json"), provider.keySet);
  writeFileSync(join(directory, "admin"), `${PASSWORDS.admin}\n`);
  const properties = {
    "admin.password.file": join(directory, "admin"),
    "listener.name.secure.sasl.enabled.mechanisms": MECHANISMS,
    "listener.name.secure.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required user_jaas="${PASSWORDS.jaas}";`,
    "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(join(directory, "keys.json")).href,
    "sasl.oauthbearer.expected.issuer": ISSUER,
    "sasl.oauthbearer.expected.audience": AUDIENCE,
    "connection.failed.authentication.delay.ms": "1",
    ...settings,
  };
  const listener = { name: "SECURE", protocol, host: "127.0.0.1", port: 0, login: true } as const;
  const config = {
    ...parseBrokerConfig(new Map([["log.dirs", "/data"]])),
    properties: new Map(Object.entries(properties)),
    listeners: [listener],
  };
  const logs: string[] = [];
  const destination = { write: (line: string) => logs.push(line) };
  const node = createNodePorts({ brokerId: 1, log: { level: "debug", destination } });
  const image: MetadataImage = { ...IMAGE, topics: new Map(), topicIds: new Map() };
  const state = { image, ready: true, aheadMs: 0 };
  const clock = {
    monotonicMs: () => node.clock.monotonicMs(),
    wallMs: () => Date.now() + state.aheadMs,
  };
  const ports = { ...node, clock, timers: new HeldTimers(node.timers) };
  const health = () => ({ live: true, ready: state.ready, reason: "" });
  const fake = fakeBroker({
    image: () => state.image,
    health,
    liveBrokers: () => [...state.image.brokers.values()],
    topics: async () => [],
  });
  /** The principals that reached the broker. */
  const principals: string[] = [];
  const as = (caller: Caller) => {
    principals.push(caller.principal);
    return fake.as(caller);
  };
  const broker = { ...fake, as };
  const audited: Record<string, unknown>[] = [];
  const audit = {
    record: ({ principal }: Caller, event: object) => audited.push({ principal, ...event }),
  };
  /** Undefined deletes the user. */
  const setPassword = (user: string, password: string | undefined, salt?: Uint8Array): void => {
    const scramCredentials = new Map(state.image.scramCredentials);
    if (password === undefined) scramCredentials.delete(user);
    else
      scramCredentials.set(
        user,
        new Map(SCRAM_MECHANISMS.map((each) => [each, scramCredential(each, password, salt)])),
      );
    state.image = { ...state.image, scramCredentials };
  };
  setPassword("alice", PASSWORDS.alice);
  const authenticator = await openAuthenticator(config, { ports, broker, audit }).catch(
    async (error) => {
      await remove(directory);
      throw error;
    },
  );
  const close = async (): Promise<void> => {
    authenticator?.close();
    // The key set may still be loading, and Windows keeps a directory with an open file.
    await remove(directory);
  };
  return {
    audited,
    authenticator,
    broker,
    close,
    config,
    listener,
    logs,
    ports,
    principals,
    provider,
    setPassword,
    state,
  };
}
