/** The files and names with which a program logs in as the console's user. */
import type { ClientSecurity } from "./contract.ts";

/** Words that stand for what only the user knows, with what to put in their place. */
const PLACEHOLDERS = {
  YOUR_CA_FILE:
    "the path of the cluster's ca.crt. If a public authority signed the brokers' certificates, use your system's bundle, such as /etc/ssl/certs/ca-certificates.crt",
  YOUR_PROFILE: "the profile with which you ran ottla login",
  YOUR_TOKEN_FILE: "the path of a file with your token",
  YOUR_CERT_FILE: "the path of your certificate",
  YOUR_KEY_FILE: "the path of its private key",
  YOUR_USER: "a user that has a password",
} as const;

export interface Login {
  readonly principal: string;
  readonly mechanism: string | null;
}

/** One sentence for each thing that a command or a program lacks. */
export function whatToFillIn(text: string): readonly string[] {
  const advice = Object.entries(PLACEHOLDERS)
    .filter(([word]) => text.includes(word))
    .map(([word, meaning]) => `Replace ${word} with ${meaning}.`);
  // In a pipeline, the command cannot ask for the password.
  const cannotAsk = /\| ottla .* --username (?!.* --password-file )/.test(text);
  return cannotAsk ? [...advice, "Set OTTLA_PASSWORD to your password first."] : advice;
}

export const caFileOf = ({ caFile }: Pick<ClientSecurity, "caFile">): string =>
  caFile ?? "YOUR_CA_FILE";

export const userOf = (login: Login | undefined): string =>
  login?.mechanism === "Basic" ? login.principal.replace(/^User:/, "") : "YOUR_USER";

/** The options of `ottla` for TLS and the login. With -b, the command uses no profile unless it names one. */
export function credentialOptions(
  security: ClientSecurity,
  login: Login | undefined,
): Readonly<Record<string, string | undefined>> {
  const { mechanisms, tls } = security.grpc;
  const trust = { "ca-file": tls ? caFileOf(security) : undefined };
  if (login?.mechanism === "certificate" && tls) {
    return { ...trust, "cert-file": "YOUR_CERT_FILE", "key-file": "YOUR_KEY_FILE" };
  }
  if (mechanisms.length === 0) return trust;
  if (login?.mechanism === "OIDC") return { profile: "YOUR_PROFILE" };
  if (login?.mechanism === "Bearer") return { ...trust, "token-file": "YOUR_TOKEN_FILE" };
  return { ...trust, username: userOf(login), "password-file": security.passwordFile ?? undefined };
}
