import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { type JaasFile, usersOfJaasFile } from "../../../../src/core/config/security/jaas.ts";
import { readJaasFile } from "../../../../src/main/jaas-file.ts";

const PLAIN = "org.apache.kafka.common.security.plain.PlainLoginModule required";
const OPTION = "-Djava.security.auth.login.config";
const directory = mkdtempSync(join(tmpdir(), "ottla-jaas-"));
const path = join(directory, "jaas.conf");
afterAll(() => rmSync(directory, { recursive: true }));

async function usersOf(text: string, listener = "SASL_SSL", options = `${OPTION}=${path}`) {
  writeFileSync(path, text);
  return Object.fromEntries(usersOfJaasFile((await readJaasFile(options)) as JaasFile, listener));
}

it("reads the server's PLAIN users, and those of a listener's own section instead", async () => {
  const text = `\uFEFF// Brokers
KafkaServer {
  org.apache.kafka.common.security.scram.ScramLoginModule required user_scram="no";
  ${PLAIN}
  username="admin" password="no"
  // user_removed="no"
  /* user_also="no"; }; */
  user_ann="a;b}//c" user_bob = 'say \\'b\\'' user_cem=bare user_empty="";
};
inside.KafkaServer { ${PLAIN} user_dan="d"; };
KafkaClient { ${PLAIN} user_client="no"; };
`.replaceAll("\n", "\r\n");
  expect(await usersOf(text)).toEqual({ ann: "a;b}//c", bob: "say 'b'", cem: "bare" });
  expect(await usersOf(text, "INSIDE")).toEqual({ dan: "d" });
});

it.each([`-Xmx1g ${OPTION}==${path} -Da=b`, `${OPTION}=file://${path}`, `${OPTION}="${path}"`])(
  "finds the file in the options (%#)",
  async (options) => {
    const text = `KafkaServer { ${PLAIN} user_ann="a"; };`;
    expect(await usersOf(text, "SASL_SSL", options)).toEqual({ ann: "a" });
  },
);

it("fills in system properties, and refuses one that is not set", async () => {
  const text = `KafkaServer { ${PLAIN} user_ann="\${ann}"; };`;
  expect(await usersOf(text, "SASL_SSL", `${OPTION}=${path} -Dann=a`)).toEqual({ ann: "a" });
  await expect(usersOf(text)).rejects.toThrow("system property");
});

it("names a missing file, and the line of a mistake but not its text", async () => {
  expect(await readJaasFile("-Xmx1g")).toBeUndefined();
  await expect(readJaasFile(`${OPTION}=${path}.missing`)).rejects.toThrow(/JAAS file .*ENOENT/);
  const error = await usersOf(`KafkaServer {\n${PLAIN}\nuser_a="hunter2;\n};`).catch(
    (each) => each,
  );
  expect(error.message).toContain("is not valid in line 3");
  expect(error.message).not.toContain("hunter2");
});
