/** The files of TLS and of a security directory, in each encoding that an editor may save. */

import { createPrivateKey } from "node:crypto";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { routeTo } from "../../../../src/adapters/object-store/s3/route.ts";
import { ClientTls } from "../../../../src/adapters/tls/client-tls.ts";
import { buildContext, readTlsFiles } from "../../../../src/adapters/tls/context.ts";
import { tlsSettingsOf } from "../../../../src/core/config/security/tls-config.ts";
import { readPassword, readPem } from "../../../../src/main/security/files.ts";
import { securityFiles } from "../../../../src/main/security/layout.ts";
import { testAuthority } from "../../../support/certificates.ts";
import { ENCODINGS } from "../../../support/encodings.ts";

const directory = mkdtempSync(join(tmpdir(), "ottla-saved-"));
afterAll(() => rmSync(directory, { recursive: true }));

const PASSWORD = "pässword";
const { ca, cert, key } = await (await testAuthority()).broker();
const encryptedKey = createPrivateKey(key).export({
  format: "pem",
  type: "pkcs8",
  cipher: "aes-256-cbc",
  passphrase: PASSWORD,
}) as string;

function saved(name: string, bytes: Buffer): string {
  writeFileSync(join(directory, name), bytes);
  return join(directory, name);
}

async function brokerContext(encode: (text: string) => Buffer, password: Buffer) {
  const properties = new Map([
    ["ssl.certificate.location", saved("cert", encode(cert))],
    ["ssl.key.location", saved("key", encode(encryptedKey))],
    ["ssl.key.password.file", saved("password", password)],
  ]);
  const settings = tlsSettingsOf({ properties }, { name: "SSL", tls: true })!;
  return buildContext(settings, await readTlsFiles(settings), Date.now());
}

const afterLatin1 = (pem: string): Buffer => Buffer.from(`friendlyName: Müller\n${pem}`, "latin1");

describe.each([...ENCODINGS, ["Latin-1 around its blocks", afterLatin1] as const])(
  "PEM in %s",
  (_, encode) => {
    it("is a broker's certificate and key", async () => {
      expect((await brokerContext(encode, Buffer.from(PASSWORD))).subject).toBe("CN=broker-1");
    });

    it("is the authority of an object store, or of a security directory", async () => {
      const path = saved("ca", encode(ca));
      expect((await routeTo(new URL("https://127.0.0.1"), {}, path)).ca).toContain(ca);
      expect(readPem(path)).toContain(ca);
    });
  },
);

it("a client, which loads no decoder, says how to save a PEM file in UTF-16", () => {
  const caFile = saved("ca", Buffer.from(`\ufeff${ca}`, "utf16le"));
  expect(() => new ClientTls({ caFile }).current()).toThrow("a PEM file in UTF-8");
  expect(new ClientTls({ caFile: saved("ca", Buffer.from(`\ufeff${ca}`)) }).current().ca).toContain(
    ca,
  );
});

it.each(ENCODINGS)("a password file in %s gives its password", async (_, encode) => {
  const bytes = encode(`${PASSWORD}\r\n`);
  expect((await brokerContext(Buffer.from, bytes)).subject).toBe("CN=broker-1");
  writeFileSync(securityFiles(directory).password, bytes);
  expect(readPassword(directory)).toBe(PASSWORD);
});

it("a password file in Latin-1 is refused by its name", async () => {
  await expect(brokerContext(Buffer.from, Buffer.from(PASSWORD, "latin1"))).rejects.toThrow(
    /ssl.key.password.file: .*password is not valid UTF-8; save it as UTF-8/,
  );
});
