/** Stores that Java's keytool wrote. The tests are skipped on a machine without Java. */
import { execFile, spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { readStore } from "../../../../src/adapters/tls/key-stores.ts";
import { subjectOf } from "../../../../src/adapters/tls/names.ts";
import { testAuthority } from "../../../support/certificates.ts";

const hasKeytool = spawnSync("keytool", ["-J-version"]).status === 0;

it.runIf(hasKeytool).each([
  ["JKS", "RSA"],
  ["JKS", "EC"],
  ["PKCS12", "RSA"],
  ["PKCS12", "EC"],
])("reads a %s store with an %s key and a trusted certificate", async (type, algorithm) => {
  const cwd = mkdtempSync(join(tmpdir(), "ottla-stores-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const passwords = { store: "store-secret", key: type === "JKS" ? "key-secret" : "store-secret" };
  const common = ["-keystore", "store", "-storetype", type, "-storepass", passwords.store];
  const keytool = (words: string) =>
    promisify(execFile)("keytool", [...words.split(" "), ...common], { cwd });
  writeFileSync(join(cwd, "ca.crt"), (await testAuthority()).ca);
  const size = algorithm === "RSA" ? "-keysize 2048" : "-groupname secp256r1";
  await keytool(
    `-genkeypair -keyalg ${algorithm} ${size} -dname CN=a,O=b\\,c -keypass ${passwords.key}`,
  );
  await keytool("-importcert -noprompt -alias ca -file ca.crt");
  const bytes = readFileSync(join(cwd, "store"));

  const { keys, certificates, trusted } = readStore(bytes, passwords, "keys");
  const own = certificates.filter((each) => keys.some((key) => each.checkPrivateKey(key)));
  expect(own.map(({ raw }) => subjectOf(raw))).toEqual(["CN=a,O=b\\,c"]);
  expect(trusted.map(({ raw }) => subjectOf(raw))).toContain("CN=Test CA");
  const wrong = { store: "wrong", key: "wrong" };
  expect(() => readStore(bytes, wrong, "keys")).toThrow(`damaged ${type} store, or its password`);
});
