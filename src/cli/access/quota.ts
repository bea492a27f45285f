/** `ottla quota ...`: limits on the rates of users, client ids and addresses. */

import { type Command, InvalidArgumentError, Option } from "commander";
import { parseQuantity } from "../../core/base/quantities.ts";
import { done, nothingToDo } from "../../core/model/outcome.ts";
import { storedQuotaWarnings, unambiguous } from "../../core/security/ineffective.ts";
import {
  CLIENT_QUOTA_KEYS,
  type ClientQuota,
  IP_QUOTA_KEYS,
  isEnforced,
  type QuotaEntity,
  type QuotaKey,
} from "../../core/security/quota/entity.ts";
import { withAdmin } from "../common.ts";
import { formatTable, UsageError } from "../output.ts";
import { type AccessOptions, accessCommand, reportAll, reportAs, warnOf } from "./command.ts";

interface Options extends AccessOptions {
  readonly user?: string;
  readonly clientId?: string;
  readonly ip?: string;
  readonly defaultUser?: true;
  readonly defaultClientId?: true;
  readonly defaultIp?: true;
}

const KEYS: readonly QuotaKey[] = [...CLIENT_QUOTA_KEYS, ...IP_QUOTA_KEYS];

export function registerQuota(program: Command): void {
  const quota = program.command("quota").description("manage the rate limits of clients");
  withEntity(
    accessCommand(
      quota,
      "set",
      "set quotas per second; byte rates apply per broker",
      "set --user alice producer_byte_rate=10MiB consumer_byte_rate=20MiB",
      "set --default-user --client-id batch producer_byte_rate=1048576",
      "set --default-user controller_mutation_rate=10",
    ),
  )
    .argument("<key=value...>", KEYS.map(labelOf).join(", "), assignment)
    .action(set);
  withEntity(accessCommand(quota, "list", "list quotas", "list", "list --user alice")).action(list);
  withEntity(
    accessCommand(quota, "remove", "remove quotas", "remove --user alice producer_byte_rate"),
  )
    .argument("[keys...]", "default: all quotas of the entity")
    .action(remove);
}

function withEntity(command: Command): Command {
  return command
    .addOption(new Option("--user <name>", "a user").conflicts("defaultUser"))
    .option("--default-user", "each user that has no quota of its own")
    .addOption(new Option("--client-id <id>", "a client id").conflicts("defaultClientId"))
    .option("--default-client-id", "each client id that has no quota of its own")
    .addOption(new Option("--ip <address>", "an IP address").conflicts("defaultIp"))
    .option("--default-ip", "each address that has no quota of its own");
}

function labelOf(key: string): string {
  return isEnforced(key) ? key : `${key} (not enforced)`;
}

function keyOf(text: string): QuotaKey {
  const key = KEYS.find((each) => each === text.replace(/[.-]/g, "_"));
  if (key !== undefined) return key;
  throw new InvalidArgumentError(`${text} is not a quota. The quotas are ${KEYS.join(", ")}.`);
}

function assignment(text: string, earlier: ClientQuota["values"] = {}): ClientQuota["values"] {
  const [name = ""] = text.split("=");
  const key = keyOf(name);
  const given = text.slice(name.length + 1);
  const isBytes = key.endsWith("byte_rate");
  const isPlain = /^\d+(?:\.\d+)?$/.test(given);
  const value = Number(isBytes ? parseQuantity(given, "bytes") : isPlain ? given : undefined);
  if (value > 0) return { ...earlier, [key]: value };
  const units = isBytes ? ", with an optional unit: kB, MB, GB, KiB, MiB or GiB" : "";
  throw new InvalidArgumentError(`It must be ${key}= and a number above 0${units}.`);
}

function filterOf(options: Options): QuotaEntity {
  return {
    user: options.defaultUser ? null : options.user,
    clientId: options.defaultClientId ? null : options.clientId,
    ip: options.defaultIp ? null : options.ip,
  };
}

function entityOf(options: Options): QuotaEntity {
  const entity = filterOf(options);
  if (Object.values(entity).some((name) => name !== undefined)) return entity;
  throw new UsageError("specify whose quota: --user, --client-id, --ip, or a --default-* option");
}

function titleOf({ clientId, ip, user }: QuotaEntity): string {
  return Object.entries({ user, "client id": clientId, IP: ip })
    .filter(([, name]) => name !== undefined)
    .map(([kind, name]) => (name === null ? `the default ${kind}` : `${kind} ${name}`))
    .join(" with ");
}

async function set(values: ClientQuota["values"], options: Options): Promise<void> {
  const entity = entityOf(options);
  const changes = await withAdmin(options, (admin) =>
    admin.alterClientQuotas([{ entity, values }]),
  );
  const text = Object.entries(values)
    .map((each) => each.join("="))
    .join(", ");
  const result = changes.some(({ changed }) => changed)
    ? done(`${text} set for ${titleOf(entity)}`)
    : nothingToDo(`${titleOf(entity)} already has ${text}`);
  await reportAs(options, { entity, values }, result);
  warnOf(changes);
}

async function list(options: Options): Promise<void> {
  const quotas = await withAdmin(options, (admin) => admin.describeClientQuotas(filterOf(options)));
  const shown = (name: QuotaEntity["user"]): string =>
    name === null ? "(default)" : unambiguous(name ?? "-");
  const rows = quotas.flatMap(({ entity: { clientId, ip, user }, values }) =>
    Object.entries(values).map((value) => [shown(user), shown(clientId), shown(ip), ...value]),
  );
  await reportAll(options, quotas, () =>
    formatTable(["User", "ClientId", "IP", "Quota", "Value"], rows),
  );
  const warnings = quotas.flatMap(({ entity, values }) =>
    storedQuotaWarnings(entity, Object.keys(values)),
  );
  warnOf([{ warnings }]);
}

async function remove(names: readonly string[], options: Options): Promise<void> {
  const entity = entityOf(options);
  const wanted = names.length === 0 ? KEYS : names.map(keyOf);
  const removed = await withAdmin(options, async (admin) => {
    const [found] = await admin.describeClientQuotas({ ...entity, strict: true });
    const keys = wanted.filter((key) => found?.values[key] !== undefined);
    if (keys.length === 0) return [];
    const values = Object.fromEntries(keys.map((key) => [key, null]));
    const [change] = await admin.alterClientQuotas([{ entity, values }]);
    return change?.changed ? keys : [];
  });
  const result =
    removed.length > 0
      ? done(`${removed.join(", ")} removed for ${titleOf(entity)}`)
      : nothingToDo(
          `${titleOf(entity)} has no ${names.length === 0 ? "quota" : wanted.join(" or ")}`,
        );
  await reportAs(options, { entity, removed }, result);
}
