/** Turns the options of `ottla acl` into ACLs and filters. */
import { type Command, InvalidArgumentError, Option } from "commander";
import {
  ACL_OPERATIONS,
  type AclBinding,
  type AclFilter,
  type AclOperation,
  aclKey,
  CLUSTER_RESOURCE_NAME,
  type ResourceType,
  WILDCARD,
} from "../../core/security/acl/binding.ts";
import { collect } from "../arguments.ts";
import { UsageError } from "../output.ts";

export interface AclSelection {
  readonly user?: readonly string[];
  readonly principal?: readonly string[];
  readonly topic?: readonly string[];
  readonly group?: readonly string[];
  readonly transactionalId?: readonly string[];
  readonly subject?: readonly string[];
  readonly cluster?: true;
  readonly operation?: readonly AclOperation[];
  readonly producer?: true;
  readonly consumer?: true;
  readonly host?: string;
  readonly prefixed?: true;
  readonly deny?: true;
}

type Resource = Pick<AclBinding, "resourceType" | "resourceName">;
type Rights = Readonly<Partial<Record<ResourceType, readonly AclOperation[]>>>;

/** As in kafka-acls. */
const PRODUCER: Rights = {
  topic: ["write", "describe", "create"],
  "transactional-id": ["write", "describe"],
};
const CONSUMER: Rights = { topic: ["read", "describe"], group: ["read"] };

export function withSelection(command: Command): Command {
  const role = (flag: string, text: string) => new Option(flag, text).conflicts("operation");
  return command
    .option("--user <name>", "a user, a principal such as User:alice, or *; repeatable", collect)
    .option(
      "--principal <type:name>",
      "a principal such as Group:shop or User:alice; repeatable",
      principals,
    )
    .option("-t, --topic <name>", "a topic, or *; repeatable", collect)
    .option("-g, --group <id>", "a consumer group, or *; repeatable", collect)
    .option("--transactional-id <id>", "a transactional id, or *; repeatable", collect)
    .option("--subject <name>", "a subject of the schema registry, or *; repeatable", collect)
    .option("--cluster", "the cluster")
    .option("--operation <name,...>", "read, write, describe, all, ...; repeatable", operations)
    .addOption(role("--producer", "the operations that a producer needs"))
    .addOption(role("--consumer", "the operations that a consumer needs"))
    .option("--host <ip>", "the client's IP address, or a range such as 10.0.0.0/8");
}

/** Accepts Kafka's spellings too, such as DescribeConfigs and DESCRIBE_CONFIGS. */
export function operationNamed(text: string): AclOperation | undefined {
  const letters = (name: string): string => name.trim().toLowerCase().replace(/[-_]/g, "");
  return ACL_OPERATIONS.find((each) => letters(each) === letters(text));
}

function operations(text: string, earlier: readonly AclOperation[] = []): AclOperation[] {
  const named = text.split(",").map((each) => {
    const operation = operationNamed(each);
    if (operation !== undefined) return operation;
    throw new InvalidArgumentError(`The operations are ${ACL_OPERATIONS.join(", ")}.`);
  });
  return [...earlier, ...named];
}

function principals(text: string, earlier: readonly string[] = []): string[] {
  // ACLs that were made for Kafka's plug-ins have other types, and can be listed and removed.
  if (/^\w+:\S/.test(text)) return [...earlier, text];
  throw new InvalidArgumentError("Expected User:NAME or Group:NAME.");
}

function selectedPrincipals({ principal = [], user = [] }: AclSelection): string[] {
  return [...user.map(principalOf), ...principal];
}

function principalOf(name: string): string {
  // An empty name, as from an unset shell variable, must not select anything.
  if (name === "") throw new UsageError("--user is empty");
  return name.startsWith("User:") ? name : `User:${name}`;
}

function resourcesOf(options: AclSelection): Resource[] {
  const names = [
    ["topic", options.topic],
    ["group", options.group],
    ["transactional-id", options.transactionalId],
    ["subject", options.subject],
    ["cluster", options.cluster && [CLUSTER_RESOURCE_NAME]],
  ] as const;
  return names.flatMap(([resourceType, given = []]) =>
    given.map((resourceName) => {
      if (resourceName === "") throw new UsageError(`--${resourceType} is empty`);
      return { resourceType, resourceName };
    }),
  );
}

/** The operations that the options name for a type of resource, if they name any. */
function operationsOn(
  type: ResourceType,
  options: AclSelection,
): readonly AclOperation[] | undefined {
  if (!options.producer && !options.consumer) return options.operation;
  const needed = [options.producer && PRODUCER, options.consumer && CONSUMER].flatMap(
    (rights) => rights?.[type] ?? [],
  );
  if (needed.length > 0) return needed;
  const role = options.producer ? "--producer" : "--consumer";
  throw new UsageError(`${role} gives no rights on a ${type}; use --operation for it`);
}

function checkRoles({ consumer, group, producer, topic }: AclSelection): void {
  if (producer && topic === undefined) throw new UsageError("--producer needs --topic");
  if (consumer && (topic === undefined || group === undefined)) {
    throw new UsageError("--consumer needs --topic and --group");
  }
}

/** Every combination of user, resource and operation. */
export function bindingsOf(options: AclSelection): AclBinding[] {
  checkRoles(options);
  const { host = WILDCARD } = options;
  const grantees = selectedPrincipals(options);
  const resources = resourcesOf(options);
  if (grantees.length === 0)
    throw new UsageError("specify whose rights: --user NAME or --principal Group:NAME");
  if (resources.length === 0) {
    throw new UsageError(
      "specify a resource: --topic, --group, --transactional-id, --subject or --cluster",
    );
  }
  const permission = options.deny ? "deny" : "allow";
  const bindings = resources.flatMap((resource) => {
    const { resourceType: type } = resource;
    const named = operationsOn(type, options);
    if (named === undefined) throw new UsageError("give --operation, --producer or --consumer");
    const patternType = options.prefixed && type !== "cluster" ? "prefixed" : "literal";
    return grantees.flatMap((principal) =>
      named.map(
        (operation): AclBinding => ({
          ...resource,
          patternType,
          principal,
          host,
          operation,
          permission,
        }),
      ),
    );
  });
  return distinctAcls(bindings);
}

/** What the options leave out matches everything. */
export function filtersOf(
  options: AclSelection,
  patternType: AclFilter["patternType"],
): AclFilter[] {
  checkRoles(options);
  const resources = resourcesOf(options);
  const grantees = selectedPrincipals(options);
  const selected: readonly Partial<Resource>[] = resources.length === 0 ? [{}] : resources;
  return selected.flatMap((resource) => {
    const { resourceType: type } = resource;
    const named = type === undefined ? options.operation : operationsOn(type, options);
    return (grantees.length > 0 ? grantees : [undefined]).flatMap((principal) =>
      (named ?? [undefined]).map(
        (operation): AclFilter => ({
          ...resource,
          patternType: options.prefixed && type !== "cluster" ? "prefixed" : type && patternType,
          principal,
          operation,
          host: options.host,
          permission: options.deny && "deny",
        }),
      ),
    );
  });
}

export function distinctAcls(acls: readonly AclBinding[]): AclBinding[] {
  return [...new Map(acls.map((acl) => [aclKey(acl), acl])).values()];
}
