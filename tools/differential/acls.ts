/** The clusters and the script of `npm run differential -- --acls`. */
import { eventually } from "../support/eventually.ts";
import { aclsScript, RIGHTS } from "./script/acls.ts";
import { type Observation, Target, type TargetOptions } from "./target.ts";

const UP_MS = 120_000;
const USERS = ["admin", ...Object.keys(RIGHTS)].map((name) => `user_${name}="${name}"`).join(" ");

/** Both clusters name their client listener PLAINTEXT. */
const COMMON = {
  // Kafka creates a topic after it has answered, so later answers would depend on timing.
  "auto.create.topics.enable": "false",
  "sasl.enabled.mechanisms": "PLAIN",
  "listener.name.plaintext.plain.sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="admin" ${USERS};`,
  "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
};

export const OTTLA_ACL_PROPERTIES = {
  ...COMMON,
  "listener.security.protocol.map": "PLAINTEXT:SASL_PLAINTEXT",
  "super.users": "User:admin",
};

/** Only the controllers' listener has anonymous clients. */
export const KAFKA_ACL_PROPERTIES = {
  ...COMMON,
  "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT",
  "sasl.mechanism.inter.broker.protocol": "PLAIN",
  "super.users": "User:admin;User:ANONYMOUS",
};

export async function aclAnswersOf(
  address: string,
  options: TargetOptions,
): Promise<readonly Observation[]> {
  const connectAs = (user: string) => Target.connect(address, { ...options, user });
  const isUp = async (): Promise<boolean> => {
    const target = await connectAs("admin").catch(() => undefined);
    target?.close();
    return target !== undefined;
  };
  await eventually(`a login at ${address}`, isUp, UP_MS);
  const admin = await connectAs("admin");
  await aclsScript(admin, connectAs).finally(() => admin.close());
  return admin.observations;
}
