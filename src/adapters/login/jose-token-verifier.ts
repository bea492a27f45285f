/**
 * Checks signed tokens (JWT) against a provider's key set (JWKS), from a file or a URL. The last good
 * key set stays in use while the provider is down.
 */
import { createReadStream } from "node:fs";
import { fileURLToPath } from "node:url";
import { createLocalJWKSet, errors, type JWTPayload, type JWTVerifyOptions, jwtVerify } from "jose";
import { exponentialBackoffMs } from "../../core/base/backoff.ts";
import type { OAuthSettings } from "../../core/config/security/login-config.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { groupsOfClaims } from "../../core/security/groups-claim.ts";
import { userOfClaims } from "../../core/security/user-claim.ts";
import type { TokenResult, TokenVerifier } from "../../ports/login-crypto.ts";
import type { Ports } from "../../ports/ports.ts";
import { savedText } from "../system/saved-text.ts";

const FETCH_TIMEOUT_MS = 5_000;
const KEY_SET_BYTES = 1024 * 1024;
/** Any client can name an unknown key, so such tokens cause at most one load in this time. */
const UNKNOWN_KEY_RELOAD_MS = 1_000;
/** Google documents both forms of its issuer. */
const GOOGLE_ISSUERS = ["https://accounts.google.com", "accounts.google.com"];
const NO_KEYS: TokenResult = {
  outcome: "unavailable",
  reason: "the broker cannot load the OAuth provider's keys",
};

type KeySet = ReturnType<typeof createLocalJWKSet>;

export class JoseTokenVerifier implements TokenVerifier {
  readonly #ports: Pick<Ports, "clock" | "logger">;
  readonly #settings: OAuthSettings;
  #keys: KeySet | undefined;
  #loading: Promise<void> | undefined;
  #refreshAtMs = 0;
  #mayLoadAtMs = 0;
  #failuresCount = 0;

  constructor(ports: Pick<Ports, "clock" | "logger">, settings: OAuthSettings) {
    this.#ports = ports;
    this.#settings = settings;
  }

  async verify(token: string): Promise<TokenResult> {
    // A provider that is down must not delay logins while there are keys.
    if (this.#keys === undefined) await this.load();
    else void this.refresh();
    const keys = this.#keys;
    if (keys === undefined) return NO_KEYS;
    try {
      return await this.#check(token, keys).catch(async (thrown: unknown) => {
        if (!(thrown instanceof errors.JWKSNoMatchingKey)) throw thrown;
        await this.load();
        return await this.#check(token, this.#keys ?? keys);
      });
    } catch (thrown) {
      // The key may be a new one that the broker could not load.
      if (thrown instanceof errors.JWKSNoMatchingKey && this.#failuresCount > 0) return NO_KEYS;
      return { outcome: "invalid", reason: reasonOf(thrown) };
    }
  }

  /** Loads the key set if it is due. The owner calls this regularly, so withdrawn keys expire. */
  async refresh(): Promise<void> {
    if (this.#ports.clock.monotonicMs() >= this.#refreshAtMs) await this.load();
  }

  /** Loads the key set, unless that was tried a moment ago. Never rejects. */
  async load(): Promise<void> {
    if (this.#ports.clock.monotonicMs() >= this.#mayLoadAtMs) {
      this.#loading ??= this.#load().finally(() => {
        this.#loading = undefined;
      });
    }
    await this.#loading;
  }

  async #check(token: string, keys: KeySet): Promise<TokenResult> {
    const { audiences, clockSkewSeconds, groupsClaimName, issuer, subClaimNames } = this.#settings;
    const payload = await verifiedClaims(token, keys, {
      issuer: issuer === GOOGLE_ISSUERS[0] ? GOOGLE_ISSUERS : issuer,
      requiredClaims: ["exp"],
      clockTolerance: clockSkewSeconds,
      currentDate: new Date(this.#ports.clock.wallMs()),
    });
    const reason = audienceProblem(payload, audiences);
    if (reason !== undefined) return { outcome: "invalid", reason };
    const named = userOfClaims(payload, subClaimNames);
    if ("reason" in named) return { outcome: "invalid", reason: named.reason };
    const { user } = named;
    const expiresAtMs = Math.min(((payload.exp ?? 0) + clockSkewSeconds) * 1_000, LAST_DATE_MS);
    const found = groupsOfClaims(payload, groupsClaimName);
    if ("reason" in found) return { outcome: "invalid", reason: found.reason, user };
    const subject = typeof payload.sub === "string" ? payload.sub : undefined;
    return { outcome: "valid", user, subject, groups: found.groups, expiresAtMs };
  }

  async #load(): Promise<void> {
    const { clock, logger } = this.#ports;
    const { jwksRefreshMs, jwksRetryBackoffMaxMs, jwksRetryBackoffMs, jwksUrl } = this.#settings;
    const url = new URL(jwksUrl);
    try {
      this.#keys = createLocalJWKSet(JSON.parse(await read(url)));
      this.#failuresCount = 0;
      this.#refreshAtMs = clock.monotonicMs() + jwksRefreshMs;
      this.#mayLoadAtMs = clock.monotonicMs() + Math.min(UNKNOWN_KEY_RELOAD_MS, jwksRefreshMs);
    } catch (thrown) {
      const limits = { firstMs: jwksRetryBackoffMs, maxMs: jwksRetryBackoffMaxMs };
      const backoffMs = exponentialBackoffMs(limits, Math.min(this.#failuresCount++, 30));
      this.#mayLoadAtMs = clock.monotonicMs() + backoffMs;
      logger.warn("cannot load the OAuth provider's keys", {
        location: `${url.protocol}//${url.host}${url.pathname}`,
        reason: loadFailureOf(thrown),
        hasEarlierKeys: this.#keys !== undefined,
      });
    }
  }
}

/** The end of the range of `Date`. */
const LAST_DATE_MS = 8.64e15;

/** Cognito's access tokens have no `aud`, so the client that they were issued to stands in for it. */
function audienceProblem(payload: JWTPayload, audiences: readonly string[]): string | undefined {
  if (audiences.length === 0) {
    // A token that names an audience was issued for another service (RFC 7519, 4.1.3).
    if (payload.aud === undefined) return undefined;
    return `the token has an "aud" claim, and sasl.oauthbearer.expected.audience is not set`;
  }
  const claim = payload.aud === undefined ? "client_id" : "aud";
  const named: unknown[] = [payload[claim]].flat();
  if (audiences.some((each) => named.includes(each))) return undefined;
  if (payload[claim] === undefined) return `the token's "aud" claim is missing`;
  return `the token's "${claim}" claim is not accepted`;
}

/** A token without `kid` may match several keys, as during a rotation. Each of them is tried. */
async function verifiedClaims(
  token: string,
  keys: KeySet,
  options: JWTVerifyOptions,
): Promise<JWTPayload> {
  try {
    // A key set holds public keys only, so jose refuses the algorithms `none` and HS*.
    return (await jwtVerify(token, keys, options)).payload;
  } catch (thrown) {
    if (!(thrown instanceof errors.JWKSMultipleMatchingKeys)) throw thrown;
    for await (const key of thrown) {
      try {
        return (await jwtVerify(token, key, options)).payload;
      } catch (failure) {
        if (!(failure instanceof errors.JWSSignatureVerificationFailed)) throw failure;
      }
    }
    throw new errors.JWKSNoMatchingKey();
  }
}

class KeySetError extends Error {}

async function read(url: URL): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of await open(url)) {
    bytes += chunk.length;
    if (bytes > KEY_SET_BYTES) throw new KeySetError(`it has more than ${KEY_SET_BYTES} bytes`);
    chunks.push(chunk);
  }
  return savedText(Buffer.concat(chunks), { name: "it" });
}

async function open(url: URL): Promise<AsyncIterable<Uint8Array>> {
  if (url.protocol === "file:") return createReadStream(fileURLToPath(url));
  // A redirect could lead from HTTPS to HTTP.
  const signal = AbortSignal.timeout(FETCH_TIMEOUT_MS);
  const response = await fetch(url, { redirect: "manual", signal });
  if (response.ok && response.body !== null) return response.body;
  await response.body?.cancel();
  throw new KeySetError(`the HTTP status is ${response.status}`);
}

/** Other errors' messages can quote the URL or the content, and either may hold a secret. */
function loadFailureOf(thrown: unknown): string {
  if (thrown instanceof KeySetError || thrown instanceof OttlaError) return thrown.message;
  if (thrown instanceof SyntaxError || thrown instanceof errors.JWKSInvalid) {
    return "it is not a JSON Web Key Set";
  }
  const { cause, code, name } = thrown as NodeJS.ErrnoException;
  if (typeof code === "string") return code;
  return (cause as NodeJS.ErrnoException | undefined)?.code ?? name;
}

/**
 * The claims are checked after the signature, so only a token's owner learns which is wrong. Clients
 * read the reason with `tokenFaultIn`.
 */
function reasonOf(thrown: unknown): string {
  if (thrown instanceof errors.JWTExpired) return "the token has expired";
  if (thrown instanceof errors.JWTClaimValidationFailed) {
    return `the token's "${thrown.claim}" claim is ${thrown.reason === "missing" ? "missing" : "not accepted"}`;
  }
  if (thrown instanceof errors.JWSInvalid || thrown instanceof errors.JWTInvalid) {
    return "the token is not a signed JWT";
  }
  return "the token is not signed by a key of the OAuth provider";
}
