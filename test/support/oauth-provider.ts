/** An OAuth provider's signing key, with its key set and the tokens that it issues. */
import { randomUUID } from "node:crypto";
import { exportJWK, generateKeyPair, type JWTPayload, SignJWT } from "jose";

export const ISSUER = "https://issuer.example";
export const AUDIENCE = "ottla";

export interface OAuthProvider {
  /** The JSON of the key set. */
  readonly keySet: string;
  /** A token for alice that lasts an hour, unless `claims` say otherwise. */
  token(claims?: JWTPayload): Promise<string>;
}

export async function oauthProvider(kid: string = randomUUID()): Promise<OAuthProvider> {
  const { privateKey, publicKey } = await generateKeyPair("ES256");
  return {
    keySet: JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid }] }),
    token: (claims = {}) => {
      const exp = Math.floor(Date.now() / 1_000) + 3_600;
      return new SignJWT({ iss: ISSUER, aud: AUDIENCE, sub: "alice", exp, ...claims })
        .setProtectedHeader({ alg: "ES256", kid })
        .sign(privateKey);
    },
  };
}
