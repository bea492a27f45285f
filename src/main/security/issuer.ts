/** Issues P-256 certificates: an authority, and broker and client certificates signed by it. */
import { createPrivateKey, randomBytes, webcrypto } from "node:crypto";
import { isIP } from "node:net";
import type * as X509 from "@peculiar/x509";
import { brokerIdsOf } from "../machine/core/layout.ts";

/** A certificate and its PKCS#8 private key, in PEM. `node:tls` takes it as it is. */
export interface Credentials {
  readonly cert: string;
  readonly key: string;
}

export interface Validity {
  /** Default: an hour ago, for machines whose clocks are behind. */
  readonly notBefore?: Date | undefined;
  /** Default: a year from now; ten years for an authority. */
  readonly notAfter?: Date | undefined;
}

export interface CertificateRequest extends Validity {
  /** A common name, or the attributes in encoded order: `[["O", "Shop"], ["CN", "alice"]]`. */
  readonly subject: string | readonly (readonly [type: string, value: string])[];
  /** Host names and IP addresses. A certificate without any serves only a client. */
  readonly hosts?: readonly string[] | undefined;
  readonly uris?: readonly string[] | undefined;
}

export interface BrokerRequest extends Validity {
  readonly clusterId: string;
  readonly brokerId: number;
  /** How many brokers of `ottla broker --processes` share the certificate. Default: 1. */
  readonly processes?: number | undefined;
  readonly hosts: readonly string[];
}

export const DAY_MS = 86_400_000;
export const CERTIFICATE_DAYS = 365;
const AUTHORITY_DAYS = 3_650;
export const CLOCK_SKEW_MS = 3_600_000;
const ALGORITHM = { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" };

export async function createAuthority(
  name = "Ottla CA",
  validity: Validity = {},
): Promise<Credentials> {
  const x509 = await library();
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    ...serialAndDates(validity, AUTHORITY_DAYS),
    name: nameOf(x509, name),
    keys,
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(true, undefined, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  return await credentialsOf(certificate, keys.privateKey);
}

/** The authority must have a P-256 key, as those of `createAuthority` do. */
export async function issueCertificate(
  authority: Credentials,
  request: CertificateRequest,
): Promise<Credentials> {
  const x509 = await library();
  const { hosts = [], uris = [] } = request;
  const issuer = new x509.X509Certificate(authority.cert);
  const keys = await generateKeys();
  const names = [
    ...hosts.map((value) => ({ type: isIP(value) ? ("ip" as const) : ("dns" as const), value })),
    ...uris.map((value) => ({ type: "url" as const, value })),
  ];
  const { clientAuth, serverAuth } = x509.ExtendedKeyUsage;
  const issuerKey = createPrivateKey(authority.key).export({ type: "pkcs8", format: "der" });
  const certificate = await x509.X509CertificateGenerator.create({
    ...serialAndDates(request, CERTIFICATE_DAYS),
    subject: nameOf(x509, request.subject),
    issuer: issuer.subjectName,
    publicKey: keys.publicKey,
    signingKey: await webcrypto.subtle.importKey("pkcs8", issuerKey, ALGORITHM, false, ["sign"]),
    signingAlgorithm: ALGORITHM,
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      new x509.ExtendedKeyUsageExtension(
        hosts.length > 0 ? [serverAuth, clientAuth] : [clientAuth],
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      await x509.AuthorityKeyIdentifierExtension.create(issuer.publicKey),
      ...(names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names)] : []),
    ],
  });
  return await credentialsOf(certificate, keys.privateKey);
}

/** The URI in the certificate proves the broker's id to the other brokers. */
export function issueBrokerCertificate(
  authority: Credentials,
  { brokerId, clusterId, processes = 1, ...request }: BrokerRequest,
): Promise<Credentials> {
  return issueCertificate(authority, {
    ...request,
    subject: `broker-${brokerId}`,
    uris: brokerIdsOf(brokerId, processes).map((id) => `urn:ottla:${clusterId}:broker:${id}`),
  });
}

/** Loaded on demand, because a broker never issues certificates. */
async function library(): Promise<typeof X509> {
  // The library needs this polyfill while it loads.
  await import("reflect-metadata");
  return await import("@peculiar/x509");
}

function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(ALGORITHM, true, ["sign", "verify"]);
}

function nameOf(x509: typeof X509, subject: CertificateRequest["subject"]): X509.Name {
  const attributes = typeof subject === "string" ? [["CN", subject] as const] : subject;
  // A plain string would be unescaped, or read as hexadecimal after a leading "#".
  return new x509.Name(attributes.map(([type, utf8String]) => ({ [type]: [{ utf8String }] })));
}

function serialAndDates({ notAfter, notBefore }: Validity, days: number) {
  return {
    serialNumber: `01${randomBytes(15).toString("hex")}`,
    notBefore: notBefore ?? new Date(Date.now() - CLOCK_SKEW_MS),
    notAfter: notAfter ?? new Date(Date.now() + days * DAY_MS),
  };
}

async function credentialsOf(
  certificate: X509.X509Certificate,
  privateKey: webcrypto.CryptoKey,
): Promise<Credentials> {
  const der = Buffer.from(await webcrypto.subtle.exportKey("pkcs8", privateKey));
  const key = createPrivateKey({ key: der, format: "der", type: "pkcs8" });
  return {
    cert: `${certificate.toString("pem").trimEnd()}\n`,
    key: key.export({ type: "pkcs8", format: "pem" }).toString(),
  };
}
