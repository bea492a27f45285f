/** A cluster on loopback that enforces ACLs, and accepts tokens with groups on every listener. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from "jose";
import { startCluster } from "../../src/testing/index.ts";

const ISSUER = "https://issuer.example";

export type TokenCluster = Awaited<ReturnType<typeof startTokenCluster>>;

/** The members of `operators` are super users. */
export async function startTokenCluster(brokers: number, properties: Record<string, string> = {}) {
  const { privateKey, publicKey } = await generateKeyPair("ES256");
  const directory = mkdtempSync(join(tmpdir(), "ottla-tokens-"));
  const keySet = join(directory, "keys.json");
  writeFileSync(keySet, JSON.stringify({ keys: [await exportJWK(publicKey)] }));
  const cluster = await startCluster({
    brokers,
    secure: true,
    properties: {
      "super.users": "Group:operators",
      "sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
      "listener.name.grpc_ssl.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
      "listener.name.https.sasl.enabled.mechanisms": "PLAIN,OAUTHBEARER",
      "sasl.oauthbearer.jwks.endpoint.url": pathToFileURL(keySet).href,
      "sasl.oauthbearer.expected.issuer": ISSUER,
      "sasl.oauthbearer.groups.claim.name": "groups",
      ...properties,
    },
  });
  /** Alice's, unless `claims` say otherwise. */
  const token = (groups: readonly string[], claims: JWTPayload = {}): Promise<string> =>
    new SignJWT({
      iss: ISSUER,
      sub: "alice",
      exp: Math.floor(Date.now() / 1_000) + 3_600,
      groups,
      ...claims,
    })
      .setProtectedHeader({ alg: "ES256" })
      .sign(privateKey);
  return {
    cluster,
    directory,
    token,
    optionsOf: async (groups: readonly string[]) => ({
      ...cluster.clientOptions,
      auth: { token: await token(groups) },
    }),
    async [Symbol.asyncDispose](): Promise<void> {
      await cluster.stop();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}
