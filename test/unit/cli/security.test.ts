/** `ottla security`, which needs no cluster. */
import { createPrivateKey, X509Certificate } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { readProfileFile } from "../../../src/cli/profile/profile-file.ts";
import { certificateNames, clientName, hosts } from "../../../src/cli/security/names.ts";
import { shellWord } from "../../../src/cli/suggestions.ts";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { localBrokers } from "../../../src/main/local-cluster.ts";
import { parseProperties } from "../../../src/main/properties.ts";
import {
  addBroker,
  issueClient,
  readAuthority,
  renewBrokers,
} from "../../../src/main/security/directory.ts";
import { createAuthority, issueCertificate } from "../../../src/main/security/issuer.ts";
import { chooseVoters } from "../../../src/main/security/machines.ts";
import { prepareLocalSecurity } from "../../../src/main/security/prepare-local.ts";
import { EXPIRED } from "../../support/certificates.ts";
import { type CommandResult, ottla } from "../../support/cli.ts";
import { IS_POSIX } from "../../support/platform.ts";

const root = mkdtempSync(join(tmpdir(), "ottla-security-"));
const directory = join(root, "security");
const read = (path: string, from = directory): string => readFileSync(join(from, path), "utf8");
const certificateAt = (path: string, from = directory) => new X509Certificate(read(path, from));
const configOf = (id: number) => {
  const properties = parseProperties(read(`broker-${id}/broker.properties`), "generated");
  return parseBrokerConfig(new Map([...properties, ["log.dirs", "/data"]]));
};
const init = (cwd: string) =>
  ottla(["security", "init", "--hosts", "a.test,fd00::2,a.test", "--cluster-id", "c1"], { cwd });

function expectSigned(own: string): void {
  const certificate = certificateAt(`${own}/tls.crt`);
  expect(certificate.verify(certificateAt("ca.crt").publicKey)).toBe(true);
  expect(certificate.checkPrivateKey(createPrivateKey(read(`${own}/tls.key`)))).toBe(true);
}

afterAll(() => rmSync(root, { recursive: true }));

describe("ottla security", () => {
  let result: CommandResult;
  beforeAll(async () => {
    result = await init(root);
  });

  it("writes private files, and prints the next steps but no secret", () => {
    expect([result.code, result.stderr]).toEqual([0, ""]);
    expect(result.stdout).toContain(`--profile ${shellWord(join("security", "ottla.json"))}`);
    expect(result.stdout).not.toContain(read("admin.password").trim());
    const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
    expect(paths).toHaveLength(26);
    expect(read(".gitignore")).toBe("*\n");
    if (!IS_POSIX) return;
    expect(paths.filter((path) => statSync(join(directory, path)).mode & 0o077)).toEqual([]);
  });

  it("names each broker's host and id in its certificate", () => {
    expectSigned("broker-3");
    expect(certificateAt("broker-3/tls.crt").subjectAltName).toBe(
      "DNS:a.test, URI:urn:ottla:c1:broker:3",
    );
    expect(certificateAt("broker-2/tls.crt").checkIP("fd00::2")).toBe("fd00::2");
  });

  it("writes broker and client settings that fit together", async () => {
    expect(configOf(2).voters).toMatchObject([
      { host: "a.test", port: 9392 },
      { host: "fd00::2", port: 9392 },
      { host: "a.test", port: 9393 },
    ]);
    expect(configOf(2).properties.get("inter.broker.tls")).toBe("required");
    expect(await readProfileFile(join(directory, "ottla.json"))).toMatchObject({
      bootstrapServers: ["a.test:9192", "[fd00::2]:9192", "a.test:9193"],
      auth: { username: "admin", passwordFile: join(directory, "admin.password") },
    });
    const java = parseProperties(read("java.properties"), "java.properties");
    expect(java.get("ssl.truststore.certificates")).toBe(read("ca.crt").trim());
    expect(read("librdkafka.properties")).toContain(`sasl.password=${read("admin.password")}`);
  });

  it("writes nothing if one of its files exists", async () => {
    const other = join(root, "other", "security");
    mkdirSync(other, { recursive: true });
    writeFileSync(join(other, "ottla.json"), "mine");
    const refused = await init(join(root, "other"));
    expect(refused.code).not.toBe(0);
    expect(refused.stderr).toContain("ottla.json already exists");
    expect([readdirSync(other), read("ottla.json", other)]).toEqual([["ottla.json"], "mine"]);
  });

  it("renews keys and certificates with the same names, within the authority's validity", async () => {
    const [before, authority] = [certificateAt("broker-1/tls.crt"), certificateAt("ca.crt")];
    expect(await renewBrokers(directory, 5_000)).toHaveLength(3);
    const after = certificateAt("broker-1/tls.crt");
    expectSigned("broker-1");
    expect(after.publicKey.equals(before.publicKey)).toBe(false);
    expect([after.subjectAltName, after.validTo]).toEqual([
      before.subjectAltName,
      authority.validTo,
    ]);
  });

  it("keeps the certificate of a name that differs only in case", async () => {
    await issueClient(directory, "carol", { days: 1, isRenewal: false });
    const alias = join(directory, "clients", "Carol");
    if (!existsSync(alias)) symlinkSync("carol", alias);
    const renewed = issueClient(directory, "Carol", { days: 1, isRenewal: true });
    await expect(renewed).rejects.toThrow("Carol would share the files of carol");
    expect(certificateAt("clients/carol/tls.crt").subject).toBe("CN=carol");
  });

  it("issues a client certificate once, which cannot serve as a broker's", async () => {
    const issue = (isRenewal: boolean) => issueClient(directory, "alice", { days: 1, isRenewal });
    await expect(issue(true)).rejects.toThrow("does not exist");
    await issue(false);
    await expect(issue(false)).rejects.toThrow("already exists");
    await issue(true);
    expectSigned("clients/alice");
    const { keyUsage, subject, subjectAltName } = certificateAt("clients/alice/tls.crt");
    expect([subject, subjectAltName, keyUsage]).toEqual([
      "CN=alice",
      undefined,
      ["1.3.6.1.5.5.7.3.2"],
    ]);
  });

  it("adds a broker that is no voter", async () => {
    expect(await addBroker(directory, "d.test", 1)).toBe(4);
    expectSigned("broker-4");
    expect(configOf(4).voters).toEqual(configOf(1).voters);
  });

  it("refuses a missing directory, a foreign key and an expired authority", async () => {
    await expect(renewBrokers(join(root, "none"), 1)).rejects.toThrow(
      "cluster.json does not exist",
    );
    const expired = await createAuthority("old", EXPIRED);
    writeFileSync(join(root, "ca.key"), expired.key);
    writeFileSync(join(root, "ca.crt"), read("ca.crt"));
    expect(() => readAuthority(root)).toThrow("is not the P-256 key of");
    writeFileSync(join(root, "ca.crt"), expired.cert);
    expect(() => readAuthority(root)).toThrow("expired on");
  });

  it("refuses names that do not belong in a certificate or a path", () => {
    for (const text of ["", "a,,b", "a:9092", "*.a", "0.0.0.0", "1.2.3", "a b", "https://a"]) {
      expect(() => hosts(text), text).toThrow("not a host name");
    }
    expect(certificateNames("*.A.svc, ::1")).toEqual(["*.a.svc", "::1"]);
    for (const text of ["", "..", "a/b", "a,O=b"]) expect(() => clientName(text)).toThrow();
  });
});

describe("the machines of a secure cluster", () => {
  it("have voters apart from each other", () => {
    expect(chooseVoters({ hosts: [..."aaabbbccc"] }, 3)).toEqual([1, 4, 7]);
    expect(chooseVoters({ hosts: [..."abcdef"], racks: [..."xxyyzz"] }, 3)).toEqual([1, 3, 5]);
  });

  it("have a rack each, and one certificate for all processes", async () => {
    const own = join(root, "machines");
    const words = "security init --hosts a,b,c,d --racks x,x,y,z --processes 2 --directory";
    expect((await ottla([...words.split(" "), own])).stdout).toContain(
      "Start brokers 2, 1002 on b",
    );
    await expect(addBroker(own, "e", 1)).rejects.toThrow("--rack is missing");
    await expect(addBroker(own, "a", 1, "x")).rejects.toThrow("a is listed twice");
    await expect(renewBrokers(own, 1, 1)).rejects.toThrow("--processes is 1");
    await renewBrokers(own, 1, 3);
    await addBroker(own, "e", 1, "y");
    expect(certificateAt("broker-5/tls.crt", own).subjectAltName).toMatch(/:5,.*:1005,.*:2005$/);
    expect(read("broker-5/broker.properties", own)).toMatch(/rack=y.*1@a:9392,3@c:9392,4@d:9392/s);
  });
});

describe("a local cluster's security directory", () => {
  it("keeps its secrets, and follows new brokers, new ports and expiry", async () => {
    const local = join(root, "local");
    await prepareLocalSecurity({ directory: local, brokers: localBrokers(2, 0) });
    const kept = () => ["ca.crt", "admin.password", "broker-1/tls.crt"].map((p) => read(p, local));
    const before = kept();
    const old = await issueCertificate(readAuthority(local), { subject: "old", ...EXPIRED });
    writeFileSync(join(local, "broker-2", "tls.crt"), old.cert);
    await prepareLocalSecurity({ directory: local, brokers: localBrokers(3, 100) });
    expect(kept()).toEqual(before);
    expect(certificateAt("broker-2/tls.crt", local).subject).toBe("CN=broker-2");
    expect(certificateAt("broker-3/tls.crt", local).checkHost("localhost")).toBe("localhost");
    expect(read("librdkafka.properties", local)).toContain("127.0.0.1:9194");
    expect(read("admin.password", local)).not.toBe(read("admin.password"));
  });
});
