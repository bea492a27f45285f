/** Certificates for tests, generated on each run. A second authority issues foreign ones. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import {
  type BrokerRequest,
  type CertificateRequest,
  type Credentials,
  createAuthority,
  DAY_MS,
  issueBrokerCertificate,
  issueCertificate,
  type Validity,
} from "../../src/main/security/issuer.ts";

export const TEST_CLUSTER_ID = "MkU3OEVBNTcwNTJENDM2Qk";

/** A validity that ended yesterday: `authority.client("alice", EXPIRED)`. */
export const EXPIRED: Validity = {
  notBefore: new Date(Date.now() - 2 * DAY_MS),
  notAfter: new Date(Date.now() - DAY_MS),
};

/** PEM texts, as `node:tls` takes them. */
export interface TestCertificate extends Credentials {
  readonly ca: string;
}

export interface TestAuthority {
  readonly ca: string;
  /** `CN=broker-<id>` for localhost and 127.0.0.1, with the broker's URI. */
  broker(id?: number, request?: Partial<BrokerRequest>): Promise<TestCertificate>;
  client(
    subject: CertificateRequest["subject"],
    request?: Partial<CertificateRequest>,
  ): Promise<TestCertificate>;
}

export async function testAuthority(name = "Test CA", validity?: Validity): Promise<TestAuthority> {
  const authority = await createAuthority(name, validity);
  const ca = authority.cert;
  return {
    ca,
    async broker(brokerId = 1, request = {}) {
      const usual = { clusterId: TEST_CLUSTER_ID, brokerId, hosts: ["localhost", "127.0.0.1"] };
      return { ca, ...(await issueBrokerCertificate(authority, { ...usual, ...request })) };
    },
    async client(subject, request = {}) {
      return { ca, ...(await issueCertificate(authority, { subject, ...request })) };
    },
  };
}

/** Writes `<name>-ca.crt`, `<name>.crt` and `<name>.key`, replacing earlier files. */
export function writeCertificate(directory: string, name: string, pem: TestCertificate) {
  const files = {
    caFile: join(directory, `${name}-ca.crt`),
    certFile: join(directory, `${name}.crt`),
    keyFile: join(directory, `${name}.key`),
  };
  mkdirSync(directory, { recursive: true });
  writeFileSync(files.caFile, pem.ca);
  writeFileSync(files.certFile, pem.cert);
  writeFileSync(files.keyFile, pem.key, { mode: 0o600 });
  return files;
}
