/** Creates a security directory, and issues and renews the certificates in it. */
import { createPrivateKey, randomBytes, X509Certificate } from "node:crypto";
import { existsSync, realpathSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import type { BrokerId } from "../../core/model/ids.ts";
import { formatProperties } from "../local-cluster.ts";
import { updateClientFiles } from "./client-files.ts";
import {
  createFiles,
  manifestText,
  readManifest,
  readPem,
  readText,
  refusal,
  replaceFiles,
  type Texts,
} from "./files.ts";
import { inheritSettings, staleVoterNotes } from "./inherited-settings.ts";
import {
  type Credentials,
  createAuthority,
  DAY_MS,
  issueBrokerCertificate,
  issueCertificate,
} from "./issuer.ts";
import { brokerFiles, type CertificateFiles, clientFiles, securityFiles } from "./layout.ts";
import { checkMachines, withHost, withoutBrokers, withProcesses } from "./machines.ts";
import {
  bootstrapOf,
  brokerProperties,
  clientTexts,
  type Manifest,
  placeBrokers,
} from "./settings.ts";

export interface Issued {
  readonly directory: string;
  readonly expires: string;
}

/** Hexadecimal needs no quoting in a shell, a URL or a JAAS line. */
export function randomPassword(): string {
  return randomBytes(20).toString("hex");
}

/** Kafka's form. It never starts with "-", which a command would take for an option. */
export function randomClusterId(): string {
  return randomBytes(16).toString("base64url").replace(/^-/, "A");
}

export function newAuthority(clusterId: string): Promise<Credentials> {
  return createAuthority(`Ottla CA ${clusterId}`.slice(0, 64));
}

export async function initSecurity(
  directory: string,
  manifest: Manifest,
  days: number,
): Promise<void> {
  checkMachines(manifest);
  const files = securityFiles(directory);
  const authority = await newAuthority(manifest.clusterId);
  const password = randomPassword();
  const brokers = placeBrokers(manifest);
  const texts: (readonly [string, string | Buffer])[] = [
    [files.caKey, authority.key],
    [files.ca, authority.cert],
    [files.password, `${password}\n`],
    ...clientTexts(directory, bootstrapOf(brokers), { ca: authority.cert, password }),
  ];
  for (const broker of brokers) {
    const { id } = broker;
    const own = brokerFiles(directory, id);
    texts.push(
      ...(await brokerCertificate({ directory, manifest, authority, days }, id)),
      [own.password, `${password}\n`],
      [own.properties, formatProperties(brokerProperties(manifest, broker))],
    );
  }
  // A directory that exists may hold files that belong in Git.
  if (!existsSync(directory)) texts.push([join(directory, ".gitignore"), "*\n"]);
  createFiles(new Map([...texts, manifestText(directory, manifest)]));
}

export interface AddOptions {
  /** The broker whose settings are copied. Default: all brokers, which must agree. */
  readonly like?: BrokerId | undefined;
  readonly onNote?: (text: string) => void;
}

/** The new broker is not a voter. Returns its id. */
export async function addBroker(
  directory: string,
  host: string,
  days: number,
  rack?: string,
  { like, onNote }: AddOptions = {},
): Promise<BrokerId> {
  const before = readManifest(directory);
  const manifest = withHost(before, host, rack);
  const id = manifest.hosts.length;
  const own = brokerFiles(directory, id);
  const authority = readAuthority(directory);
  const settings = inheritSettings(directory, manifest, like);
  const clients = updateClientFiles(directory, before, manifest);
  createFiles(
    new Map([
      ...settings.files,
      ...(await brokerCertificate({ directory, manifest, authority, days }, id)),
      [own.password, readText(securityFiles(directory).password)],
      [own.properties, formatProperties(settings.properties)],
    ]),
  );
  replaceFiles(new Map([manifestText(directory, manifest), ...clients.texts]));
  for (const text of [...settings.notes, ...clients.notes]) onNote?.(text);
  return id;
}

export interface Removal {
  readonly removed: readonly {
    readonly id: BrokerId;
    readonly host: string;
    readonly directory: string;
    /** Null if the certificate is no longer in the directory. */
    readonly expires: string | null;
  }[];
  readonly updatedFiles: readonly string[];
  readonly notes: readonly string[];
}

/** Deletes no file, and changes no broker's settings. */
export function removeBrokers(directory: string, which: BrokerId | string): Removal {
  const before = readManifest(directory);
  const manifest = withoutBrokers(before, which);
  const removed = placeBrokers(before)
    .filter(({ id }) => manifest.removedIds?.includes(id))
    .map(({ host, id }) => {
      const own = brokerFiles(directory, id);
      const expires = existsSync(own.cert) ? issuedAt(own).expires : null;
      return { id, host, directory: own.directory, expires };
    });
  const clients = updateClientFiles(directory, before, manifest);
  const notes = [...clients.notes, ...staleVoterNotes(directory, manifest)];
  // The manifest is last, so that an interrupted removal can be repeated.
  replaceFiles(new Map([...clients.texts, manifestText(directory, manifest)]));
  return { removed, updatedFiles: [...clients.texts.keys()], notes };
}

export async function renewBrokers(
  directory: string,
  days: number,
  processes?: number,
): Promise<readonly Issued[]> {
  const before = readManifest(directory);
  const manifest = processes === undefined ? before : withProcesses(before, processes);
  const authority = readAuthority(directory);
  if (manifest !== before) replaceFiles(new Map([manifestText(directory, manifest)]));
  const issued: Issued[] = [];
  for (const { id } of placeBrokers(manifest)) {
    replaceFiles(await brokerCertificate({ directory, manifest, authority, days }, id));
    issued.push(issuedAt(brokerFiles(directory, id)));
  }
  return issued;
}

export async function issueClient(
  directory: string,
  name: string,
  { days, isRenewal }: { readonly days: number; readonly isRenewal: boolean },
): Promise<Issued> {
  const authority = readAuthority(directory);
  const files = clientFiles(directory, name);
  const owner = existsSync(files.cert) ? basename(realpathSync.native(dirname(files.cert))) : name;
  if (owner !== name && owner.toLowerCase() === name.toLowerCase()) {
    const problem = `${name} would share the files of ${owner}, because the file system ignores case`;
    throw refusal(`${problem}; use a name that differs in more than case`, "name");
  }
  if (isRenewal !== existsSync(files.cert)) {
    throw refusal(
      isRenewal
        ? `${files.cert} does not exist; create it with: ottla security issue ${name}`
        : `${files.cert} already exists; replace it with: ottla security renew --client ${name}`,
      "name",
    );
  }
  const notAfter = expiryOf(authority, days);
  const credentials = await issueCertificate(authority, { subject: name, notAfter });
  (isRenewal ? replaceFiles : createFiles)(certificateTexts(files, authority, credentials));
  return issuedAt(files);
}

export async function brokerCertificate(
  from: {
    readonly directory: string;
    readonly manifest: Manifest;
    readonly authority: Credentials;
    readonly days: number;
  },
  brokerId: BrokerId,
): Promise<Texts> {
  const { authority, days, directory, manifest } = from;
  const credentials = await issueBrokerCertificate(authority, {
    clusterId: manifest.clusterId,
    brokerId,
    processes: manifest.processes,
    hosts: [...new Set([manifest.hosts[brokerId - 1] as string, ...manifest.extraHosts])],
    notAfter: expiryOf(authority, days),
  });
  return certificateTexts(brokerFiles(directory, brokerId), authority, credentials);
}

export function readAuthority(directory: string): Credentials {
  const { ca, caKey } = securityFiles(directory);
  const authority = { cert: readPem(ca), key: readPem(caKey) };
  if (!isP256Pair(authority)) throw refusal(`${caKey} is not the P-256 key of ${ca}`);
  const { validTo } = new X509Certificate(authority.cert);
  if (Date.parse(validTo) < Date.now()) {
    throw refusal(`the authority ${ca} expired on ${validTo}; create one in a new directory`);
  }
  return authority;
}

export function issuedAt({ cert, directory }: CertificateFiles): Issued {
  const { validTo } = new X509Certificate(readPem(cert));
  return { directory, expires: new Date(validTo).toISOString() };
}

function isP256Pair({ cert, key }: Credentials): boolean {
  try {
    const privateKey = createPrivateKey(key);
    const isP256 = privateKey.asymmetricKeyDetails?.namedCurve === "prime256v1";
    return isP256 && new X509Certificate(cert).checkPrivateKey(privateKey);
  } catch {
    return false;
  }
}

/** A certificate stops working when its authority expires, so it must not claim a later date. */
function expiryOf(authority: Credentials, days: number): Date {
  const lastMs = Date.parse(new X509Certificate(authority.cert).validTo);
  return new Date(Math.min(Date.now() + days * DAY_MS, lastMs));
}

function certificateTexts(
  files: CertificateFiles,
  authority: Credentials,
  own: Credentials,
): Texts {
  return new Map([
    [files.ca, authority.cert],
    [files.key, own.key],
    [files.cert, own.cert],
  ]);
}
