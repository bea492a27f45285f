/** Turns a listener's TLS settings into checked options for Node. */
import { constants, createHash, type X509Certificate } from "node:crypto";
import { readFile, stat } from "node:fs/promises";
import { createSecureContext, type SecureContext, type SecureContextOptions } from "node:tls";
import type { Source, StoreSettings, TlsSettings } from "../../core/config/security/tls-config.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { savedText } from "../system/saved-text.ts";
import { chooseCiphers } from "./cipher-suites.ts";
import { chainOf, isIssuedBy, readStore, type StoreContent } from "./key-stores.ts";
import { subjectOf, urisOf } from "./names.ts";

const FILE_BYTES_MAX = 4 * 1024 * 1024;

/** The content of every source of the settings at one time. */
export interface TlsFiles {
  readonly contents: ReadonlyMap<Source, Buffer>;
  readonly digest: string;
}

export interface TlsContext {
  readonly options: SecureContextOptions;
  readonly secureContext: SecureContext;
  readonly subject: string;
  readonly uris: readonly string[];
  readonly trusted: readonly X509Certificate[];
  readonly leaf: X509Certificate;
  readonly issuers: readonly X509Certificate[];
  /** When the first certificate of the broker's own chain expires. */
  readonly validToMs: number;
  readonly skippedSuites: readonly string[];
}

/** Rejects with INVALID_CONFIG. */
export async function readTlsFiles(settings: TlsSettings): Promise<TlsFiles> {
  const { keyStore, trustStore, keyPassword } = settings;
  const passwords = [keyStore.password, trustStore.password, keyPassword];
  const contents = new Map<Source, Buffer>();
  const hash = createHash("sha256");
  for (const source of [...keyStore.sources, ...trustStore.sources, ...passwords]) {
    if (source === undefined) continue;
    const content = "text" in source ? Buffer.from(source.text) : await read(source);
    contents.set(source, content);
    hash.update(`${content.length}:`).update(content);
  }
  return { contents, digest: hash.digest("hex") };
}

async function read(source: Source & { readonly file: string }): Promise<Buffer> {
  try {
    const stats = await stat(source.file);
    if (stats.isFile() && stats.size <= FILE_BYTES_MAX) return await readFile(source.file);
  } catch (thrown) {
    throw invalid(source, `cannot be read (${(thrown as NodeJS.ErrnoException).code})`);
  }
  throw invalid(source, `is not a file of at most ${FILE_BYTES_MAX} bytes`);
}

/** Throws INVALID_CONFIG. */
export function buildContext(settings: TlsSettings, files: TlsFiles, nowMs: number): TlsContext {
  const own = storeOf(settings.keyStore, settings, files, "keys");
  const { trusted } = storeOf(settings.trustStore, settings, files, "trust");
  const [trustSource] = settings.trustStore.sources;
  if (trustSource !== undefined && trusted.length === 0 && settings.clientAuth !== "none") {
    throw invalid(trustSource, "has no certificate");
  }
  const keySource = settings.keyStore.sources.at(-1) as Source;
  if (own.keys.length === 0) throw invalid(keySource, "has no private key");
  const pairs = own.keys.flatMap((key) =>
    own.certificates.filter((each) => each.checkPrivateKey(key)).map((leaf) => ({ key, leaf })),
  );
  // A store often keeps the previous certificate beside its renewal.
  const pair = pairs.find(({ leaf }) => isValidAt(leaf, nowMs)) ?? pairs[0];
  if (pair === undefined) throw invalid(keySource, "has a key that matches no certificate");
  const chain = chainOf(pair.leaf, own.certificates.toSorted(byLatestExpiry));
  const dated = chainOf(pair.leaf, [...trusted, ...own.certificates].sort(byLatestExpiry));
  const ciphers = chooseCiphers(settings);
  const options = {
    key: pair.key.export({ format: "pem", type: "pkcs8" }),
    cert: chain.join(""),
    // Without this option, Node would trust every public authority.
    ca: trusted.map(String),
    // As in Java, a trusted certificate need not be a root.
    allowPartialTrustChain: true,
    minVersion: settings.minVersion,
    maxVersion: settings.maxVersion,
    ...ciphers.options,
    // A resumed session would skip the check of a certificate that has expired since.
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
  let secureContext: SecureContext;
  try {
    secureContext = createSecureContext(options);
  } catch (thrown) {
    throw invalid(keySource, `cannot be used for TLS: ${(thrown as Error).message}`);
  }
  return {
    options,
    secureContext,
    subject: subjectOf(pair.leaf.raw),
    uris: urisOf(pair.leaf.raw),
    trusted,
    leaf: pair.leaf,
    issuers: dated.slice(1),
    skippedSuites: ciphers.skipped,
    validToMs: Math.min(...dated.map(({ validTo }) => Date.parse(validTo))),
  };
}

/** The key store is optional, and Node's authorities replace a missing trust store. Throws INVALID_CONFIG. */
export function buildClientContext(
  settings: TlsSettings,
  files: TlsFiles,
  nowMs: number,
): SecureContext {
  const { keyStore, maxVersion, minVersion, trustStore } = settings;
  // As in Java, a store without a key means no client certificate. A separate key file must have one.
  const hasKey =
    keyStore.sources.length > 1 || storeOf(keyStore, settings, files, "keys").keys.length > 0;
  const own = hasKey ? buildContext(settings, files, nowMs) : undefined;
  if (own !== undefined) checkNotExpired(settings, own, nowMs);
  const { trusted } = own ?? storeOf(trustStore, settings, files, "trust");
  const [source] = trustStore.sources;
  if (source !== undefined && trusted.length === 0) throw invalid(source, "has no certificate");
  return createSecureContext({
    ...(own?.options ?? { minVersion, maxVersion, ...chooseCiphers(settings).options }),
    ca: source && trusted.map(String),
    allowPartialTrustChain: true,
  });
}

function isValidAt({ validFrom, validTo }: X509Certificate, nowMs: number): boolean {
  return Date.parse(validFrom) <= nowMs && nowMs <= Date.parse(validTo);
}

function byLatestExpiry(left: X509Certificate, right: X509Certificate): number {
  return Date.parse(right.validTo) - Date.parse(left.validTo);
}

/** Throws INVALID_CONFIG if no client that checks the broker's certificate can ever accept it. */
export function checkNotExpired(settings: TlsSettings, { leaf }: TlsContext, nowMs: number): void {
  if (nowMs <= Date.parse(leaf.validTo)) return;
  const source = settings.keyStore.sources[0] as Source;
  throw invalid(source, `has a certificate that expired at ${dateOf(leaf.validTo)}`);
}

/** Throws INVALID_CONFIG. A replacement waits until it is valid, while the previous one serves. */
export function checkValidNow(settings: TlsSettings, context: TlsContext, nowMs: number): void {
  checkNotExpired(settings, context, nowMs);
  const { validFrom } = context.leaf;
  if (nowMs >= Date.parse(validFrom)) return;
  const source = settings.keyStore.sources[0] as Source;
  throw invalid(source, `has a certificate that is not valid before ${dateOf(validFrom)}`);
}

/** Problems that leave the listener usable for some clients, or from a later time. */
export function warningsOf(context: TlsContext, nowMs: number): readonly string[] {
  const { issuers, leaf, skippedSuites } = context;
  const warnings = issuers
    .filter(({ validTo }) => Date.parse(validTo) < nowMs)
    .map(
      ({ raw, validTo }) =>
        `the issuer "${subjectOf(raw)}" expired at ${dateOf(validTo)}; clients that depend on it will refuse the broker`,
    );
  if (nowMs < Date.parse(leaf.validFrom)) {
    warnings.push(`clients will refuse the certificate until ${dateOf(leaf.validFrom)}`);
  }
  if (skippedSuites.length > 0) {
    warnings.push(
      `ssl.cipher.suites has suites that Node does not offer: ${skippedSuites.join(", ")}`,
    );
  }
  return warnings;
}

function dateOf(text: string): string {
  return new Date(text).toISOString();
}

/** Whether a chain that was verified at its handshake still leads to a trusted certificate. */
export function isStillTrusted(
  chain: readonly X509Certificate[],
  { trusted }: TlsContext,
): boolean {
  const [leaf] = chain;
  if (leaf === undefined) return false;
  return chainOf(leaf, chain).some((each) =>
    trusted.some((anchor) => anchor.raw.equals(each.raw) || isIssuedBy(each, anchor)),
  );
}

function storeOf(
  { sources, password }: StoreSettings,
  { keyPassword }: TlsSettings,
  { contents }: TlsFiles,
  wanted: "keys" | "trust",
): StoreContent {
  const textOf = (source: Source | undefined): string | undefined => {
    if (source === undefined) return undefined;
    const origin = { name: nameOf(source), code: "INVALID_CONFIG", field: source.key } as const;
    const text = "text" in source ? source.text : savedText(contents.get(source) as Buffer, origin);
    return text.replace(/[\r\n]+$/, "");
  };
  const passwords = {
    store: textOf(password),
    key: wanted === "keys" ? textOf(keyPassword) : undefined,
  };
  const parts = sources.map((source) => {
    try {
      return readStore(contents.get(source) as Buffer, passwords, wanted);
    } catch (thrown) {
      throw invalid(source, (thrown as Error).message);
    }
  });
  return {
    keys: parts.flatMap(({ keys }) => keys),
    certificates: parts.flatMap(({ certificates }) => certificates),
    trusted: parts.flatMap(({ trusted }) => trusted),
  };
}

function invalid(source: Source, problem: string): OttlaError {
  return new OttlaError("INVALID_CONFIG", `${nameOf(source)} ${problem}`, { field: source.key });
}

function nameOf(source: Source): string {
  // A key that is pasted in place of a path must not reach the log.
  const isPath = "file" in source && !source.file.includes("-----");
  return isPath ? `${source.key}: ${source.file}` : source.key;
}
