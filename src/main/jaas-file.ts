/** The JAAS file that `KAFKA_OPTS` names, in which Kafka's examples define their PLAIN users. */
import { readFile } from "node:fs/promises";
import { savedText } from "../adapters/system/saved-text.ts";
import type { JaasFile } from "../core/config/security/jaas.ts";
import { OttlaError } from "../core/model/errors.ts";

export const JAVA_OPTIONS = "KAFKA_OPTS";
export const JAAS_FILE_PROPERTY = "java.security.auth.login.config";

/** Undefined if the options name no file. Rejects with INVALID_CONFIG. */
export async function readJaasFile(javaOptions = ""): Promise<JaasFile | undefined> {
  const systemProperties = new Map<string, string>();
  for (const word of javaOptions.match(/(?:"[^"]*"|\S)+/g) ?? []) {
    const [, name, value = ""] = /^-D([^=]+)=(.*)/.exec(word.replaceAll('"', "")) ?? [];
    if (name !== undefined) systemProperties.set(name, value);
  }
  // Java also takes a second "=", and a URL.
  const given = systemProperties.get(JAAS_FILE_PROPERTY)?.replace(/^=/, "");
  if (!given) return undefined;
  const path = given.replace(/^file:(?:\/\/)?(?:\/(?=[A-Za-z]:))?/, "");
  const field = JAVA_OPTIONS;
  const bytes = await readFile(path).catch(({ code }: NodeJS.ErrnoException) => {
    const message = `${field}: the JAAS file ${path} cannot be read (${code}); provide it, or remove -D${JAAS_FILE_PROPERTY}`;
    throw new OttlaError("INVALID_CONFIG", message, { field });
  });
  const name = `${field}: the JAAS file ${path}`;
  const text = savedText(bytes, { name, code: "INVALID_CONFIG", field });
  return { field, path, systemProperties, text };
}
