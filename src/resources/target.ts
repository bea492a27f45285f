/** The cluster that files are compared with. */

import { Admin } from "../client/admin/admin.ts";
import { CONFIG_RESOURCE_TYPE } from "../client/admin/enums.ts";
import { throwFirst } from "../client/admin/item-errors.ts";
import { describedAcl } from "../client/admin/security-admin.ts";
import { ClusterClient } from "../client/cluster/cluster-client.ts";
import type { ConfigEntryMessage, UnaryCalls, UnaryName } from "../client/cluster/messages.ts";
import { clientEnvironment } from "../client/environment.ts";
import { errorFrom } from "../client/errors.ts";
import type { ClientOptions } from "../client/options.ts";
import { SchemaRegistryError } from "../client/schema/errors.ts";
import type { SchemaRegistry } from "../client/schema/registry.ts";
import { compareText } from "../core/base/text.ts";
import { CONFIRMING_HEADERS } from "../core/model/confirmed-metadata.ts";
import { OttlaError } from "../core/model/errors.ts";
import type { TopicLimitDescription } from "../core/model/topic-limits.ts";
import type { MarkedAcl } from "../core/security/acl/binding.ts";
import { Mistakes } from "./core/mistakes.ts";
import {
  about,
  type CurrentSettings,
  type CurrentTopic,
  type Entry,
  type Scope,
} from "./core/model.ts";
import { canonical, LOSSES } from "./core/settings.ts";

/** Each description has every key with its documentation, which makes about 6 KB. */
const DESCRIBED_AT_ONCE_COUNT = 250;

export class Target implements AsyncDisposable {
  readonly admin: Admin;
  /** For reads that need the error of each item, where `admin` gives only the first. */
  readonly #cluster: ClusterClient;
  readonly #registry: SchemaRegistry | undefined;

  /**
   * A plan from old metadata could shorten a retention or keep a revoked right, so every call has
   * `CONFIRMING_HEADERS`. The registry needs them too. They also tell the broker that an ACL is from a file.
   */
  constructor(given: ClientOptions, registry?: SchemaRegistry) {
    const environment = clientEnvironment(
      given.environment,
      given.clientId,
      given,
      CONFIRMING_HEADERS,
    );
    const options = { ...given, environment };
    this.admin = new Admin(options);
    this.#cluster = new ClusterClient(options);
    this.#registry = registry;
  }

  get registry(): SchemaRegistry {
    if (this.#registry !== undefined) return this.#registry;
    throw new OttlaError(
      "INVALID_ARGUMENT",
      "the schema registry is not known; give --registry-url",
    );
  }

  /** The topics that the caller may describe, sorted by name. With `names`, it must be able to describe those. */
  async topics(names: readonly string[] = []): Promise<Map<string, CurrentTopic>> {
    const request = { topics: names, noTopics: false, allowAutoTopicCreation: false };
    const { topics } = await this.#read("Metadata", request);
    throwFirst(topics);
    const { mirrors } = await this.#read("DescribeMirrors", { statesOnly: true });
    const mirrored = new Set(
      mirrors.filter(({ state }) => state !== "promoted").map(({ name }) => name),
    );
    return new Map(
      topics
        .toSorted((left, right) => compareText(left.name, right.name))
        .map(({ name, partitions, replicationFactor }) => [
          name,
          {
            partitionsCount: partitions.length,
            replicationFactor,
            isMirror: mirrored.has(name),
          },
        ]),
    );
  }

  /** A topic that is in neither map does not exist. */
  async settings(
    scope: Scope,
    names: readonly string[],
  ): Promise<{ found: Map<string, CurrentSettings>; refused: Map<string, OttlaError> }> {
    const [found, refused] = [new Map<string, CurrentSettings>(), new Map<string, OttlaError>()];
    const type = CONFIG_RESOURCE_TYPE[scope];
    for (let start = 0; start < names.length; start += DESCRIBED_AT_ONCE_COUNT) {
      const resources = names
        .slice(start, start + DESCRIBED_AT_ONCE_COUNT)
        .map((name) => ({ type, name }));
      const reply = await this.#read("DescribeConfigs", { resources });
      for (const { entries, error, resource } of reply.resources) {
        const name = resource?.name ?? "";
        if (error === null) found.set(name, settingsOf(scope, entries));
        else if (isDenied(errorFrom(error))) refused.set(name, errorFrom(error));
        else if (error.code !== "UNKNOWN_TOPIC_OR_PARTITION") throw errorFrom(error);
      }
    }
    return { found, refused };
  }

  async acls(): Promise<MarkedAcl[]> {
    const { acls, manual } = await this.#read("DescribeAcls", { filter: {} });
    return acls.map((acl, at) => ({ isManual: manual[at], ...describedAcl(acl) }));
  }

  /** Throws if some may be hidden. Quotas need the same right, and are refused instead of filtered. */
  async allLimits(): Promise<readonly TopicLimitDescription[]> {
    await this.admin.describeClientQuotas();
    return await this.admin.describeTopicLimits();
  }

  /** The groups with settings. */
  async configuredGroups(): Promise<readonly string[]> {
    const reply = await this.#read("DescribeConfigs", { resources: [], listGroups: true });
    return reply.configuredGroups?.names ?? [];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#cluster.close();
    await this.admin.close();
  }

  #read<Name extends UnaryName>(
    name: Name,
    request: UnaryCalls[Name]["request"],
  ): Promise<UnaryCalls[Name]["response"]> {
    return this.#cluster.find(name, request, {
      timeoutMs: this.#cluster.options.requestTimeoutMs,
      hedge: true,
    });
  }
}

function settingsOf(scope: Scope, entries: readonly ConfigEntryMessage[]): CurrentSettings {
  const own: Record<string, string> = {};
  const defaults: Record<string, string> = {};
  const ownSource = `DYNAMIC_${scope.toUpperCase()}_CONFIG`;
  for (const { canActivate, fallback, key, source, value } of entries) {
    if (source === ownSource && !canActivate) own[key] = canonical(scope, key, value);
    const inherited = source === ownSource ? fallback : value;
    if (typeof inherited !== "string") continue;
    defaults[key] = key in LOSSES ? canonical(scope, key, inherited) : inherited;
  }
  const isDormant = entries.some((one) => one.key === "remote.storage.enable" && !one.hasEffect);
  return { own, defaults, isDormant };
}

export function isDenied(thrown: unknown): boolean {
  if (thrown instanceof SchemaRegistryError) return thrown.status === 403;
  return thrown instanceof OttlaError && thrown.code.endsWith("AUTHORIZATION_FAILED");
}

/** Whether the cluster objects to a request, and not to the connection or the login. */
export function isRefusal(thrown: unknown): thrown is OttlaError {
  if (!(thrown instanceof OttlaError)) return false;
  return (
    !thrown.retriable && !/AUTHENTICATION|TLS|NO_BROKER|TIMED_OUT|UNAVAILABLE/.test(thrown.code)
  );
}

/** Reports a refusal as a mistake in the entry. */
export async function forEntry<Result>(entry: Entry, read: () => Promise<Result>): Promise<Result> {
  try {
    return await read();
  } catch (thrown) {
    if (!isRefusal(thrown)) throw thrown;
    const { action, code, message } = thrown;
    throw new Mistakes(code, about(entry, `${message} (${code}). ${action}`));
  }
}
