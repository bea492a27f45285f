/** Creates the topics that a test cluster starts with. */
import { Admin } from "../client/admin/admin.ts";
import type { NewTopic } from "../client/admin/types.ts";
import { parseBootstrapServers } from "../client/cluster/addresses.ts";
import type { Connection } from "../client/cluster/transport.ts";
import { type ClientEnvironment, clientEnvironment } from "../client/environment.ts";
import { OttlaError } from "../core/model/errors.ts";
import { NONE } from "../core/model/ids.ts";
import type { ClusterSecurity } from "../main/security/local-security.ts";

export interface ClusterClientOptions extends Partial<Pick<ClusterSecurity, "tls" | "auth">> {
  readonly bootstrapServers: readonly string[];
}

export const POLL_MS = 20;

/** Resolves once every broker reports a leader for each partition. Keeps topics that exist. */
export async function createTopics(
  options: ClusterClientOptions,
  topics: readonly (string | NewTopic)[],
  timeoutMs: number,
): Promise<void> {
  if (topics.length === 0) return;
  const wanted = topics.map((topic) => (typeof topic === "string" ? { name: topic } : topic));
  const admin = new Admin(options);
  try {
    await admin.createTopics(wanted, { ifNotExists: true, timeoutMs });
  } finally {
    await admin.close();
  }
  await waitForTopics(
    options,
    wanted.map(({ name }) => name),
    timeoutMs,
  );
}

export async function waitForTopics(
  options: ClusterClientOptions,
  names: readonly string[],
  timeoutMs: number,
): Promise<void> {
  const environment = clientEnvironment({}, "", options);
  for (const address of parseBootstrapServers(options.bootstrapServers)) {
    const connection = environment.transport.connect(address);
    try {
      await waitForLeaders(connection, names, timeoutMs, environment);
    } finally {
      connection.close();
    }
  }
}

async function waitForLeaders(
  connection: Connection,
  names: readonly string[],
  timeoutMs: number,
  { clock, timers }: ClientEnvironment,
): Promise<void> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const request = { topics: names, noTopics: false, allowAutoTopicCreation: false };
  for (;;) {
    const { topics } = await connection.call("Metadata", request, { timeoutMs });
    const late = topics.find(
      ({ error, partitions }) => error !== null || partitions.some(({ leader }) => leader === NONE),
    );
    if (late === undefined) return;
    if (clock.monotonicMs() >= deadlineMs) {
      const message = `topic ${late.name} has a partition without a leader after ${timeoutMs} ms`;
      throw new OttlaError("LEADER_NOT_AVAILABLE", message);
    }
    await timers.sleep(POLL_MS);
  }
}
