/** Applies the resource files that a test cluster starts with. Tests without any do not load the parser. */
import { CONFIG_RESOURCE_TYPE } from "../client/admin/enums.ts";
import { parseBootstrapServers } from "../client/cluster/addresses.ts";
import type { Connection } from "../client/cluster/transport.ts";
import { clientEnvironment } from "../client/environment.ts";
import { OttlaError } from "../core/model/errors.ts";
import { LIMITS } from "../core/model/limits.ts";
import type { Resources } from "../resources/core/model.ts";
import { type ClusterClientOptions, POLL_MS, waitForTopics } from "./topics.ts";

export async function readFiles(paths: readonly string[]): Promise<Resources | undefined> {
  if (paths.length === 0) return undefined;
  const { readResources } = await import("../resources/files/resources.ts");
  return await readResources(paths);
}

/** Resolves once a client can use the topics, logins and queues through any broker. */
export async function applyFiles(
  resources: Resources,
  {
    clientOptions,
    httpUrl,
  }: { readonly clientOptions: ClusterClientOptions; readonly httpUrl: string },
  timeoutMs: number,
): Promise<void> {
  const { applyAtStart } = await import("../resources/apply.ts");
  const { warnings } = await applyAtStart(resources, clientOptions, httpUrl);
  for (const warning of warnings) process.emitWarning(warning);
  const names = resources.topics.flatMap(({ absent, name }) => (absent ? [] : [name]));
  while (names.length > 0) {
    await waitForTopics(clientOptions, names.splice(0, LIMITS.topicsPerRequestCount), timeoutMs);
  }
  await waitForAgreement(clientOptions, resources, timeoutMs);
}

async function waitForAgreement(
  options: ClusterClientOptions,
  { acls, groups }: Resources,
  timeoutMs: number,
): Promise<void> {
  const { clock, timers, transport } = clientEnvironment({}, "", options);
  const resources = groups.map(({ name }) => ({ type: CONFIG_RESOURCE_TYPE.group, name }));
  const viewOf = async (broker: Connection): Promise<string> => {
    const settings = await broker.call("DescribeConfigs", { resources }, { timeoutMs });
    return JSON.stringify([
      settings.resources.map(({ entries }) =>
        entries.flatMap(({ key, source, value }) =>
          source === "DYNAMIC_GROUP_CONFIG" ? [key, value] : [],
        ),
      ),
      await broker.call("ListUsers", {}, { timeoutMs }),
      acls.length > 0 && (await broker.call("DescribeAcls", { filter: {} }, { timeoutMs })),
    ]);
  };
  const brokers = parseBootstrapServers(options.bootstrapServers).map((address) =>
    transport.connect(address),
  );
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  try {
    while (new Set(await Promise.all(brokers.map(viewOf))).size > 1) {
      if (clock.monotonicMs() >= deadlineMs) {
        throw new OttlaError(
          "REQUEST_TIMED_OUT",
          `a broker lacks the applied resources after ${timeoutMs} ms`,
        );
      }
      await timers.sleep(POLL_MS);
    }
  } finally {
    for (const broker of brokers) broker.close();
  }
}
