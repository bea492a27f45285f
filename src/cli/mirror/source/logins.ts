/** The client's side of SASL: the choice of a mechanism, PLAIN and SCRAM. */
import { randomUUID } from "node:crypto";
import { NODE_HASHES } from "../../../adapters/login/node-hashes.ts";
import { text, utf8 } from "../../../core/base/bytes.ts";
import { parseLoginModule } from "../../../core/config/security/jaas.ts";
import { OttlaError } from "../../../core/model/errors.ts";
import { keysOf } from "../../../core/security/sasl/scram.ts";
import { fromBase64, toBase64 } from "../../../core/security/sasl/text.ts";
import type { SaslLogin } from "../../../mirror/source/session.ts";
import type { Hash } from "../../../ports/login-crypto.ts";
import { type ClientProperties, invalid } from "./client-properties.ts";
import { oauthLogin } from "./oauth.ts";

const JAAS = "sasl.jaas.config";
const MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"] as const;
/** Some frameworks relocate Kafka's classes under a prefix. */
const LOGIN_MODULE = /kafka\.common\.security\.\w+\.(?:Plain|Scram|OAuthBearer)LoginModule$/;
/** Fewer would make the proof easy to crack, and more would block a thread. */
const ITERATIONS = { least: 4_096, most: 1_000_000 } as const;

export async function loginOf(client: ClientProperties, timeoutMs: number): Promise<SaslLogin> {
  const mechanism = client.choice(["sasl.mechanism", "sasl.mechanisms"], MECHANISMS);
  if (mechanism === undefined) {
    throw invalid(
      "sasl.mechanism",
      `is not set, which means GSSAPI; supported: ${MECHANISMS.join(", ")}`,
    );
  }
  const jaas = jaasOptions(client.get(JAAS));
  if (mechanism === "OAUTHBEARER")
    return { mechanism, run: await oauthLogin(client, jaas, timeoutMs) };
  const username = jaas.get("username") ?? client.get("sasl.username");
  const password = jaas.get("password") ?? client.get("sasl.password");
  if (!username || !password) {
    throw invalid(
      JAAS,
      `needs a username and a password for ${mechanism}; or set sasl.username and sasl.password`,
    );
  }
  if (mechanism === "PLAIN") {
    return {
      mechanism,
      run: async (exchange) => void (await exchange(utf8(`\0${username}\0${password}`))),
    };
  }
  const extensions = jaas.get("tokenauth")?.toLowerCase() === "true" ? ",tokenauth=true" : "";
  return { mechanism, run: scramLogin(NODE_HASHES[mechanism], username, password, extensions) };
}

function jaasOptions(value: string | undefined): ReadonlyMap<string, string> {
  if (value === undefined) return new Map();
  const { name, options } = parseLoginModule(value, () => {
    throw invalid(
      JAAS,
      'is not valid; expected MODULE required NAME="VALUE" ...; with the final semicolon, and "\\" before each line break',
    );
  });
  if (LOGIN_MODULE.test(name)) return options;
  throw invalid(
    JAAS,
    "must name Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule",
  );
}

/** RFC 5802. As in Kafka, without SASLprep. */
function scramLogin(
  hash: Hash,
  username: string,
  password: string,
  extensions: string,
): SaslLogin["run"] {
  const name = username.replaceAll("=", "=3D").replaceAll(",", "=2C");
  const refuse = (problem: string): OttlaError =>
    new OttlaError("SASL_AUTHENTICATION_FAILED", `the broker's SCRAM ${problem}`);
  return async (exchange) => {
    const ownNonce = randomUUID();
    const first = `n=${name},r=${ownNonce}${extensions}`;
    const challenge = text(await exchange(utf8(`n,,${first}`)));
    const [, nonce, encodedSalt = "", digits] =
      /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? [];
    const [salt, iterations] = [fromBase64(encodedSalt), Number(digits)];
    if (!nonce?.startsWith(ownNonce) || salt === undefined) throw refuse("challenge is malformed");
    if (iterations < ITERATIONS.least || iterations > ITERATIONS.most) {
      throw refuse(
        `iteration count is ${iterations}; expected ${ITERATIONS.least} to ${ITERATIONS.most}`,
      );
    }
    const salted = await hash.pbkdf2(utf8(password), salt, iterations);
    const { serverKey, storedKey } = keysOf(hash, salted);
    const final = `c=biws,r=${nonce}`;
    const signed = utf8(`${first},${challenge},${final}`);
    const signature = hash.hmac(storedKey, signed);
    const proof = hash
      .hmac(salted, utf8("Client Key"))
      .map((byte, at) => byte ^ (signature[at] as number));
    const [verifier = ""] = text(await exchange(utf8(`${final},p=${toBase64(proof)}`))).split(",");
    if (!hash.equal(utf8(verifier), utf8(`v=${toBase64(hash.hmac(serverKey, signed))}`))) {
      throw refuse("signature is wrong, so the broker does not know the password");
    }
  };
}
