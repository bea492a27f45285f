/** Creates the Secrets of a secure cluster that are missing, and renews the certificates in them. */
import { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import { OttlaError } from "../../core/model/errors.ts";
import { newAuthority, randomPassword } from "../../main/security/directory.ts";
import {
  CLOCK_SKEW_MS,
  type Credentials,
  DAY_MS,
  issueBrokerCertificate,
} from "../../main/security/issuer.ts";
import type { KubernetesApi, Log } from "./api.ts";

export interface CredentialsSpec {
  readonly labels: Readonly<Record<string, string>>;
  /** Each gets a random password, once. */
  readonly users: readonly { readonly secret: string; readonly username: string }[];
  readonly tls?: {
    /** The cluster's name in the brokers' URIs. */
    readonly cluster: string;
    /** The Secret with the authority's key, which no pod mounts. */
    readonly authority: string;
    /** The Secret with only the authority's certificate, for clients. */
    readonly ca: string;
    readonly days: number;
    readonly nodes: readonly BrokerSecret[];
  };
}

interface BrokerSecret {
  readonly id: number;
  readonly secret: string;
  readonly hosts: readonly string[];
}

type Texts = Readonly<Record<string, string>>;

const SECRETS = "/api/v1/namespaces/{namespace}/secrets";

export async function ensureCredentials(
  api: KubernetesApi,
  { labels, tls, users }: CredentialsSpec,
  log: Log,
  nowMs = Date.now(),
): Promise<void> {
  const read = async (name: string): Promise<Texts | undefined> => {
    const secret = await api.get<{ readonly data?: Texts }>(`${SECRETS}/${name}`);
    return secret && recode(secret.data ?? {}, "base64", "utf8");
  };
  const write = async (name: string, texts: Texts, exists = false): Promise<Texts> => {
    const data = recode(texts, "utf8", "base64");
    if (exists) await api.patch(`${SECRETS}/${name}`, { data });
    else await api.create(SECRETS, { metadata: { name, labels }, data });
    log(`${exists ? "renewed" : "created"} Secret ${name}`);
    return texts;
  };

  for (const { secret, username } of users) {
    if (!(await read(secret))) await write(secret, { username, password: randomPassword() });
  }
  if (tls === undefined) return;

  let stored = await read(tls.authority);
  if (stored === undefined) {
    for (const { secret } of tls.nodes) {
      if (await read(secret)) throw otherAuthority(secret, tls.authority);
    }
    const { cert, key } = await newAuthority(tls.cluster);
    stored = await write(tls.authority, { "tls.crt": cert, "tls.key": key });
  }
  const authority: Credentials = { cert: stored["tls.crt"] ?? "", key: stored["tls.key"] ?? "" };
  const issuer = new X509Certificate(authority.cert);
  if (!(await read(tls.ca))) await write(tls.ca, { "ca.crt": authority.cert });
  // Either clock may be wrong, so a certificate is replaced only by one that is valid by both.
  const times = [nowMs, api.answeredAtMs ?? nowMs];
  const [earliestMs, latestMs] = [Math.min(...times), Math.max(...times)];
  for (const { hosts, id, secret } of tls.nodes) {
    const before = await read(secret);
    if (before?.["tls.crt"]) {
      const certificate = new X509Certificate(before["tls.crt"]);
      if (!certificate.verify(issuer.publicKey)) throw otherAuthority(secret, tls.authority);
      if (!isDue(certificate, hosts, earliestMs)) continue;
    }
    const { cert, key } = await issueBrokerCertificate(authority, {
      clusterId: tls.cluster,
      brokerId: id,
      hosts,
      notBefore: new Date(earliestMs - CLOCK_SKEW_MS),
      notAfter: new Date(Math.min(latestMs + tls.days * DAY_MS, Date.parse(issuer.validTo))),
    });
    const texts = { "ca.crt": authority.cert, "tls.crt": cert, "tls.key": key };
    await write(secret, texts, before !== undefined);
  }
}

/** As with cert-manager, a certificate is renewed after two thirds of its lifetime. */
function isDue(certificate: X509Certificate, hosts: readonly string[], nowMs: number): boolean {
  const [fromMs, toMs] = [Date.parse(certificate.validFrom), Date.parse(certificate.validTo)];
  const names = certificate.subjectAltName?.split(", ") ?? [];
  const has = (host: string): boolean =>
    isIP(host) ? certificate.checkIP(host) !== undefined : names.includes(`DNS:${host}`);
  return nowMs > toMs - (toMs - fromMs) / 3 || !hosts.every(has);
}

/** Replacing such a certificate would cut the broker off from its peers and clients. */
function otherAuthority(secret: string, authority: string): OttlaError {
  return new OttlaError(
    "INVALID_CONFIG",
    `Secret ${secret} was not issued by the authority in Secret ${authority}; restore that Secret, or set security.tls.source to secrets`,
    { field: "security.tls.source" },
  );
}

function recode(texts: Texts, from: BufferEncoding, to: BufferEncoding): Texts {
  return Object.fromEntries(
    Object.entries(texts).map(([key, text]) => [key, Buffer.from(text, from).toString(to)]),
  );
}
