/** Keeps the security directory of a cluster on one machine complete and current. */
import { existsSync } from "node:fs";
import { LOOPBACK, type LocalBroker, votersCountOf } from "../local-cluster.ts";
import {
  brokerCertificate,
  issuedAt,
  newAuthority,
  randomClusterId,
  randomPassword,
  readAuthority,
} from "./directory.ts";
import { manifestText, readManifest, readPassword, replaceFiles } from "./files.ts";
import { CERTIFICATE_DAYS, DAY_MS } from "./issuer.ts";
import { brokerFiles, securityFiles } from "./layout.ts";
import { bootstrapOf, clientTexts, type Manifest } from "./settings.ts";

export interface LocalSecurityRequest {
  /** Absolute. */
  readonly directory: string;
  readonly brokers: readonly LocalBroker[];
  /** For a new directory. Default: random. */
  readonly clusterId?: string | undefined;
}

const RENEW_BEFORE_MS = 30 * DAY_MS;

/** Keeps the authority and the password. Client files follow the ports of this run. */
export async function prepareLocalSecurity(request: LocalSecurityRequest): Promise<void> {
  const { brokers, directory } = request;
  const files = securityFiles(directory);
  const isNew = !existsSync(files.manifest);
  const manifest: Manifest = {
    clusterId: isNew ? (request.clusterId ?? randomClusterId()) : readManifest(directory).clusterId,
    hosts: brokers.map(() => LOOPBACK),
    extraHosts: ["localhost"],
    votersCount: votersCountOf(brokers.length),
    installDirectory: directory,
    portOffset: 0,
  };
  if (isNew) {
    const { cert, key } = await newAuthority(manifest.clusterId);
    replaceFiles(
      new Map([
        [files.caKey, key],
        [files.ca, cert],
        [files.password, `${randomPassword()}\n`],
      ]),
    );
  }
  const authority = readAuthority(directory);
  const password = readPassword(directory);
  const bootstrap = bootstrapOf(brokers.map((broker) => ({ ...broker, host: LOOPBACK })));
  const texts: (readonly [string, string | Buffer])[] = [
    ...clientTexts(directory, bootstrap, { ca: authority.cert, password }),
  ];
  for (const { id } of brokers) {
    const own = brokerFiles(directory, id);
    texts.push([own.password, `${password}\n`]);
    const isCurrent =
      !isNew &&
      existsSync(own.cert) &&
      Date.parse(issuedAt(own).expires) > Date.now() + RENEW_BEFORE_MS;
    if (isCurrent) continue;
    const days = CERTIFICATE_DAYS;
    texts.push(...(await brokerCertificate({ directory, manifest, authority, days }, id)));
  }
  replaceFiles(new Map([...texts, manifestText(directory, manifest)]));
}
