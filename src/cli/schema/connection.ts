/** Selects the schema registry that a command uses. */
import { type Command, Option } from "commander";
import type { SchemaRegistry } from "../../schema-client/index.ts";
import { registryUrls } from "../arguments.ts";
import { UsageError } from "../output.ts";
import { profileNamed, readProfiles } from "../profile/profile-file.ts";

const DEFAULT_REGISTRY_URL = "http://127.0.0.1:9292";
const DEV_BROKER = /^(?:127\.0\.0\.1|localhost):919[2-4]$/;
const REQUEST_TIMEOUT_MS = 10_000;
/** Longer than a failover, and short enough to report a wrong URL soon. */
const RETRY_TIMEOUT_MS = 10_000;

export function withRegistry(command: Command): Command {
  return command.addOption(
    new Option(
      "--registry-url <url,...>",
      `the schema registry, such as a broker's HTTP port (default: the profile's, or ${DEFAULT_REGISTRY_URL})`,
    ).env("OTTLA_REGISTRY_URL"),
  );
}

/**
 * The registry follows the cluster's precedence: --registry-url, --profile, OTTLA_REGISTRY_URL,
 * OTTLA_PROFILE, the current profile. Ids from another cluster's registry would make records
 * unreadable, so the default applies only to the cluster of `ottla dev`.
 */
export async function registryUrlOf(command: Command): Promise<readonly string[]> {
  const sourceOf = (key: string) => command.getOptionValueSource(key);
  const given = command.getOptionValue("registryUrl") as string | undefined;
  if (sourceOf("registryUrl") === "cli") return registryUrls(given ?? "");
  const hasProfileFlag = sourceOf("profile") === "cli";
  if (given && !hasProfileFlag) return registryUrls(given);
  const fromEnvironment = process.env["OTTLA_BOOTSTRAP_SERVERS"]?.split(",");
  let servers: readonly string[] | undefined =
    sourceOf("bootstrapServer") === "cli"
      ? command.getOptionValue("bootstrapServer")
      : fromEnvironment;
  if (hasProfileFlag || servers === undefined) {
    const profiles = await readProfiles();
    const named = command.getOptionValue("profile") as string | undefined;
    const name = hasProfileFlag ? named : named || profiles.current;
    const profile = name === undefined ? undefined : profileNamed(profiles, name);
    if (profile?.registryUrl !== undefined) return profile.registryUrl;
    if (sourceOf("bootstrapServer") !== "cli") servers = profile?.bootstrapServers;
  }
  if (servers?.every((server) => DEV_BROKER.test(server)) ?? true) return [DEFAULT_REGISTRY_URL];
  const variable = hasProfileFlag ? "" : ", set OTTLA_REGISTRY_URL";
  throw new UsageError(
    `the schema registry of the cluster at ${servers?.join(",")} is not known; give --registry-url${variable}, or save it with: ottla profile set NAME --registry-url URL`,
  );
}

/** The import is lazy so that other commands do not load the client. */
export async function openRegistry(
  url: readonly string[],
  timeoutMs: number,
): Promise<SchemaRegistry> {
  const { SchemaRegistry } = await import("../../schema-client/registry.ts");
  return new SchemaRegistry({
    url,
    requestTimeoutMs: Math.min(timeoutMs, REQUEST_TIMEOUT_MS),
    retryTimeoutMs: Math.min(timeoutMs, RETRY_TIMEOUT_MS),
  });
}

export async function registryOf(command: Command): Promise<SchemaRegistry> {
  return await openRegistry(await registryUrlOf(command), command.getOptionValue("timeoutMs"));
}
