/** Reads keys and certificates from PEM, PKCS12 and JKS. The content decides the format. */
import { createPrivateKey, type KeyObject, X509Certificate } from "node:crypto";
import { loadPackage } from "../system/load-package.ts";
import { savedPem } from "../system/saved-text.ts";

export interface StoreContent {
  readonly keys: readonly KeyObject[];
  readonly certificates: readonly X509Certificate[];
  /** Without the issuers that only complete the chain of a key, which Java does not trust either. */
  readonly trusted: readonly X509Certificate[];
}

export interface StorePasswords {
  readonly store: string | undefined;
  readonly key: string | undefined;
}

const JKS_MAGIC = "feedfeed";
const DER_SEQUENCE = 0x30;
const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([\s\S]*?)-----END \1-----/g;

/** Throws an error whose message continues "the store ...", and never has a secret. */
export function readStore(
  bytes: Buffer,
  passwords: StorePasswords,
  wanted: "keys" | "trust",
): StoreContent {
  if (bytes.toString("hex", 0, 4) === JKS_MAGIC) {
    return explained("is a damaged JKS store, or its password is wrong", () =>
      readJks(bytes, passwords, wanted),
    );
  }
  const text = explained("is not valid UTF-16; save it as UTF-8", () =>
    savedPem(bytes, { name: "it" }),
  );
  if (text.includes("-----BEGIN ")) return readPem(text, passwords, wanted);
  if (bytes[0] !== DER_SEQUENCE) throw new Error("is not in PEM, PKCS12 or JKS format");
  return explained("is a damaged PKCS12 store, or its password is wrong", () =>
    readPkcs12(bytes, passwords),
  );
}

function readPem(text: string, passwords: StorePasswords, wanted: "keys" | "trust"): StoreContent {
  const blocks = [...text.matchAll(PEM_BLOCK)];
  if (blocks.length !== text.split("-----BEGIN ").length - 1) throw new Error("is truncated");
  const keys: KeyObject[] = [];
  const certificates: X509Certificate[] = [];
  for (const [block, label = "", body = ""] of blocks) {
    // A value in a properties file has lost its line breaks.
    const lines = body.replace(/\\n|\s/g, "").replace(/.{1,64}/g, "$&\n");
    const pem = body.includes("Proc-Type:")
      ? block
      : `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
    if (label.endsWith("CERTIFICATE")) {
      certificates.push(explained("has a damaged certificate", () => new X509Certificate(pem)));
    } else if (label.endsWith("PRIVATE KEY") && wanted === "keys") {
      const passphrase = passwords.key ?? passwords.store ?? "";
      const problem = "has a damaged private key, or ssl.key.password is wrong";
      keys.push(explained(problem, () => createPrivateKey({ key: pem, passphrase })));
    }
  }
  return { keys, certificates, trusted: certificates };
}

interface Encoded {
  readonly value: Buffer;
}

type JksEntry =
  | { readonly cert: Encoded }
  | { readonly chain: readonly Encoded[]; readonly protectedPrivateKey: Buffer };

interface JksPackage {
  parseJks(bytes: Buffer, password: string): readonly JksEntry[];
  decrypt(protectedPrivateKey: Buffer, password: string): string;
}

function readJks(bytes: Buffer, passwords: StorePasswords, wanted: "keys" | "trust"): StoreContent {
  const jks = loadPackage<JksPackage>("jks-js");
  const entries = jks.parseJks(bytes, passwords.store ?? "");
  const chains = entries.map((entry) =>
    ("chain" in entry ? entry.chain : [entry.cert]).map(({ value }) => new X509Certificate(value)),
  );
  const keys = entries.flatMap((entry) =>
    "chain" in entry && wanted === "keys"
      ? createPrivateKey(
          jks.decrypt(entry.protectedPrivateKey, passwords.key ?? passwords.store ?? ""),
        )
      : [],
  );
  return {
    keys,
    certificates: chains.flat(),
    trusted: chains.flatMap((chain) => chain.slice(0, 1)),
  };
}

interface Bag {
  readonly attributes: { readonly friendlyName?: readonly string[]; readonly localKeyId?: unknown };
}

type Pkcs12Parser = new (
  bytes: Buffer,
  password: string | undefined,
) => {
  parse(): readonly Bag[];
  toPem(bags: readonly Bag[]): { readonly entry?: { readonly key?: string; readonly ca?: string } };
};

/** The library keeps one certificate for each alias and needs an alias, so each bag is converted alone. */
function readPkcs12(bytes: Buffer, passwords: StorePasswords): StoreContent {
  const Parser = loadPackage<Pkcs12Parser>("jks-js/lib/keystore/PKCS12Parser.js");
  const parser = new Parser(bytes, passwords.store ?? passwords.key);
  const keys: KeyObject[] = [];
  const certificates: X509Certificate[] = [];
  const others: X509Certificate[] = [];
  for (const bag of parser.parse()) {
    const { entry } = parser.toPem([{ ...bag, attributes: { friendlyName: ["entry"] } }]);
    if (entry?.key !== undefined) keys.push(createPrivateKey(entry.key));
    if (entry?.ca === undefined) continue;
    const certificate = new X509Certificate(entry.ca);
    certificates.push(certificate);
    if (bag.attributes.localKeyId === undefined) others.push(certificate);
  }
  // A chain has each issuer once. A second copy is an entry that was imported to be trusted.
  const leaves = certificates.filter((each) => !others.includes(each));
  const issuers = new Set(leaves.flatMap((leaf) => chainOf(leaf, others).slice(1)));
  return { keys, certificates, trusted: certificates.filter((each) => !issuers.has(each)) };
}

/** The certificate, followed by those of its issuers that are among `candidates`. */
export function chainOf(
  leaf: X509Certificate,
  candidates: readonly X509Certificate[],
): readonly X509Certificate[] {
  const chain = [leaf];
  for (let last = leaf; !isIssuedBy(last, last);) {
    const issuer = candidates.find((each) => !chain.includes(each) && isIssuedBy(last, each));
    if (issuer === undefined) break;
    chain.push(issuer);
    last = issuer;
  }
  return chain;
}

export function isIssuedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/** The libraries' errors are dropped, because they may quote the content. */
function explained<Result>(problem: string, read: () => Result): Result {
  try {
    return read();
  } catch {
    throw new Error(problem);
  }
}
