/** Selects the schema registry that a command uses. */
import { type Command, Option } from "commander";
import type { SecurityOptions } from "../../client/index.ts";
import type { SchemaRegistry } from "../../client/schema/index.ts";
import type { SchemaRegistryOptions } from "../../client/schema/options.ts";
import { registryUrls } from "../arguments.ts";
import { securityOf } from "../credentials.ts";
import { UsageError } from "../output.ts";
import { type SelectedProfile, selectedProfile } from "../profile/profile-file.ts";

const DEFAULT_REGISTRY_URL = "http://127.0.0.1:9292";
const DEV_REGISTRY: readonly string[] = [DEFAULT_REGISTRY_URL];
const DEV_BROKER = /^(?:127\.0\.0\.1|localhost):919[2-4]$/;
const REQUEST_TIMEOUT_MS = 10_000;
/** Longer than a failover, and short enough to report a wrong URL soon. */
const RETRY_TIMEOUT_MS = 10_000;

interface RegistryChoice {
  readonly url: readonly string[];
  /** The profile whose credentials the registry may get. */
  readonly profile: SelectedProfile | undefined;
}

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
async function registryChoiceOf(command: Command): Promise<RegistryChoice> {
  const sourceOf = (key: string) => command.getOptionValueSource(key);
  const given = command.getOptionValue("registryUrl") as string | undefined;
  const hasProfileFlag = sourceOf("profile") === "cli";
  const named = command.getOptionValue("profile") as string | undefined;
  let profile = hasProfileFlag ? await selectedProfile(named, true) : undefined;
  if (sourceOf("registryUrl") === "cli" || (given && !hasProfileFlag)) {
    return { url: registryUrls(given ?? ""), profile };
  }
  const fromEnvironment = process.env["OTTLA_BOOTSTRAP_SERVERS"]?.split(",");
  let servers: readonly string[] | undefined =
    sourceOf("bootstrapServer") === "cli"
      ? command.getOptionValue("bootstrapServer")
      : fromEnvironment;
  if (hasProfileFlag || servers === undefined) {
    profile ??= await selectedProfile(named, false);
    if (profile?.registryUrl !== undefined) return { url: profile.registryUrl, profile };
    if (sourceOf("bootstrapServer") !== "cli") servers = profile?.bootstrapServers;
  }
  if (servers?.every((server) => DEV_BROKER.test(server)) ?? true)
    return { url: DEV_REGISTRY, profile };
  const variable = hasProfileFlag ? "" : ", set OTTLA_REGISTRY_URL";
  throw new UsageError(
    `the schema registry of the cluster at ${servers?.join(",")} is not known; give --registry-url${variable}, or save it with: ottla profile set NAME --registry-url URL`,
  );
}

/** The import is lazy so that other commands do not load the client. */
export async function openRegistry(
  url: readonly string[],
  timeoutMs: number,
  options: Omit<SchemaRegistryOptions, "url"> = {},
): Promise<SchemaRegistry> {
  const { SchemaRegistry } = await import("../../client/schema/registry.ts");
  return new SchemaRegistry({
    url,
    ...options,
    requestTimeoutMs: Math.min(timeoutMs, REQUEST_TIMEOUT_MS),
    retryTimeoutMs: Math.min(timeoutMs, RETRY_TIMEOUT_MS),
  });
}

export async function registryOf(
  command: Command,
  headers?: SchemaRegistryOptions["headers"],
): Promise<SchemaRegistry> {
  const { profile, url } = await registryChoiceOf(command);
  // `produce` and `consume` have asked for the password already.
  const ofCluster = command.getOptionValue("security") as SecurityOptions | undefined;
  const isSame =
    ofCluster !== undefined &&
    (profile !== undefined || command.getOptionValueSource("bootstrapServer") !== "config");
  const { auth, tls } = isSame ? ofCluster : await securityOf(command, profile);
  const urls = url === DEV_REGISTRY && tls ? [DEFAULT_REGISTRY_URL.replace("http", "https")] : url;
  const { isLoopback } = await import("../../client/security.ts");
  // A URL's own password comes first, and the cluster's is never sent over a network in clear.
  const mayLogIn = urls
    .map((each) => new URL(each))
    .every(
      (each) => each.username === "" && (each.protocol === "https:" || isLoopback(each.hostname)),
    );
  const options = { tls, auth: mayLogIn ? auth : undefined, headers };
  return await openRegistry(urls, command.getOptionValue("timeoutMs"), options);
}
