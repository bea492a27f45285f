/** Kafka's Java client with each login, and `kafka-acls` and `kafka-configs`. See logins.ts. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { formatProperties } from "../../src/main/local-cluster.ts";
import { securityFiles } from "../../src/main/security/layout.ts";
import { installJars, JAVA } from "./jars.ts";
import { QUICK_START, toolCommand } from "./java-tools.ts";
import { PROGRAMS } from "./program-client.ts";
import { run } from "./programs.ts";
import { DENIED, type Request, type SecureCluster } from "./secure-cluster.ts";
import { check, type SuiteContext } from "./suite.ts";

const SECURITY = "org.apache.kafka.common.security";
const STORE_PASSWORD = "compat-store";
const ACLS = "org.apache.kafka.tools.AclCommand";
const CONFIGS = "org.apache.kafka.tools.ConfigCommand";

type Properties = Readonly<Record<string, string>>;

/** A key store and a trust store that keytool has written. */
async function storesOf(type: string, request: Request, directory: string): Promise<Properties> {
  const path = (name: string): string => join(directory, `${name}.${type.toLowerCase()}`);
  const pem = ["-in", request.certFile, "-inkey", request.keyFile];
  const out = ["-out", path("source"), "-passout", `pass:${STORE_PASSWORD}`];
  await run(["openssl", "pkcs12", "-export", ...pem, ...out]);
  const keytool = (store: string, ...words: readonly string[]) => {
    const target = ["-keystore", path(store), "-storetype", type, "-storepass", STORE_PASSWORD];
    return run(["keytool", ...words, "-noprompt", ...target], { environment: QUICK_START });
  };
  const source = ["-srckeystore", path("source"), "-srcstorepass", STORE_PASSWORD];
  await Promise.all([
    keytool("keystore", "-importkeystore", ...source),
    keytool("truststore", "-importcert", "-file", request.caFile),
  ]);
  const settings = ["keystore", "truststore"].flatMap((store) => [
    [`ssl.${store}.type`, type],
    [`ssl.${store}.location`, path(store)],
    [`ssl.${store}.password`, STORE_PASSWORD],
  ]);
  return { "security.protocol": "SSL", ...Object.fromEntries(settings) };
}

function saslOf(mechanism: string, request: Request, tokenUrl: string): Properties {
  const module = mechanism === "PLAIN" ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
  const password = {
    "sasl.jaas.config": `${SECURITY}.${module} required username="${request.username}" password="${request.password}";`,
  };
  const token = {
    "sasl.jaas.config": `${SECURITY}.oauthbearer.OAuthBearerLoginModule required;`,
    "sasl.login.callback.handler.class": `${SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler`,
    "sasl.oauthbearer.token.endpoint.url": tokenUrl,
    // The default validator needs jose4j, which kafka-clients does not bring.
    "sasl.oauthbearer.jwt.validator.class": `${SECURITY}.oauthbearer.ClientJwtValidator`,
  };
  return {
    "security.protocol": "SASL_SSL",
    "sasl.mechanism": mechanism,
    "ssl.truststore.type": "PEM",
    "ssl.truststore.location": request.caFile,
    ...(mechanism === "OAUTHBEARER" ? token : password),
  };
}

export async function javaLogins({ cacheDirectory, directory }: SuiteContext) {
  const classPath = await installJars("kafka-streams", cacheDirectory);
  await run(["openssl", "version"]);
  return async (request: Request): Promise<readonly string[]> => {
    const tokenUrl = pathToFileURL(join(directory, "token"));
    writeFileSync(tokenUrl, request.token);
    const files: string[] = [];
    for (const { mechanism, servers, value } of request.logins) {
      const [, storeType] = mechanism.split(" ");
      const login = storeType
        ? await storesOf(storeType, request, directory)
        : saslOf(mechanism, request, tokenUrl.href);
      const properties = { ...login, "bootstrap.servers": servers, "client.id": value };
      const file = join(directory, `${value}.properties`);
      writeFileSync(file, formatProperties(new Map(Object.entries(properties))));
      files.push(file);
    }
    const allowUrl = `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${tokenUrl.href}`;
    const program = ["-cp", classPath, join(PROGRAMS, "Logins.java")];
    const { stdout } = await run([...JAVA, allowUrl, ...program, request.topics.join(), ...files]);
    return stdout.trim().split("\n");
  };
}

export async function checkSecurityTools(
  context: SuiteContext,
  cluster: SecureCluster,
  reportNotRun: (name: string, reason: unknown) => void,
): Promise<void> {
  const command = toolCommand();
  if (command === undefined) {
    reportNotRun("kafka-acls and kafka-configs", "neither KAFKA_HOME nor KAFKA_PEER names a Kafka");
    return;
  }
  const { directory, password } = cluster.security;
  const servers = cluster.serversFor("PLAIN");
  const settings = `${readFileSync(securityFiles(directory).java, "utf8")}\nbootstrap.servers=${servers}\n`;
  const [admin, bob] = [join(directory, "as-admin"), join(directory, "as-bob")];
  writeFileSync(admin, settings);
  writeFileSync(bob, settings.replace('"admin"', '"bob"').replace(password, "bobs-secret"));
  const tool = async (name: string, words: string, user = admin): Promise<string> => {
    const connection = ["--bootstrap-server", servers, "--command-config", user];
    const all = [...command, name, ...connection, ...words.split(" ")];
    return (await run(all, { environment: QUICK_START })).stdout;
  };
  const lacking = (output: string, ...patterns: readonly RegExp[]): string[] =>
    patterns.filter((one) => !one.test(output)).map((one) => `${one} is not in: ${output}`);
  const user = "--entity-type users --entity-name bob";
  await check(context, "kafka-configs: users and quotas", async () => {
    await tool(CONFIGS, `--alter ${user} --add-config SCRAM-SHA-512=[password=bobs-secret]`);
    await tool(CONFIGS, `--alter ${user} --add-config producer_byte_rate=1024`);
    const described = await tool(CONFIGS, `--describe ${user}`);
    return lacking(described, /producer_byte_rate=1024/, /SCRAM-SHA-512=iterations=4096/);
  });
  await check(context, "kafka-acls: add, list as the new user, remove", async () => {
    const acl = "--allow-principal User:bob --operation Describe --cluster";
    await tool(ACLS, `--add ${acl} --topic ${DENIED}`);
    const listed = await tool(ACLS, `--list --topic ${DENIED}`, bob);
    await tool(ACLS, `--remove --force ${acl}`);
    const refused = await tool(ACLS, "--list", bob).catch(String);
    return [
      ...lacking(listed, /principal=User:bob, host=\*, operation=DESCRIBE, permissionType=ALLOW/),
      ...lacking(refused, /ClusterAuthorizationException/),
    ];
  });
}
