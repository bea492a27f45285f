/** What the parts of the object store's benchmark share. */
import type { Admin } from "../../../src/client/index.ts";
import type { ObjectStore } from "../../../src/ports/object-store.ts";
import type { Cluster } from "../../../src/testing/index.ts";
import { startS3Server } from "../../../tools/s3/s3-server.ts";
import { PARTITIONS } from "./loads.ts";

export interface Setup {
  readonly cluster: Cluster;
  readonly admin: Admin;
  readonly store: ObjectStore;
  readonly scale: number;
  readonly report: (ratio: Ratio) => void;
}

export interface Ratio {
  readonly name: string;
  readonly unit: string;
  readonly value: number;
  readonly baseline: number;
  readonly target?: string;
}

/** Returns the topic's id. */
export async function create(
  admin: Admin,
  name: string,
  configs: Readonly<Record<string, number | boolean>> = {},
): Promise<string> {
  await admin.createTopics([
    { name, partitions: PARTITIONS.length, replicationFactor: 3, configs },
  ]);
  const [topic] = await admin.describeTopics([name]);
  if (topic === undefined) throw new Error(`topic ${name} was not created`);
  return topic.id;
}

/** Runs `use` with the URL of an empty store on a local S3 server. */
export async function withS3Server<Result>(use: (url: string) => Promise<Result>): Promise<Result> {
  const server = await startS3Server();
  try {
    // The brokers and the command inherit the server's keys, and no others.
    for (const name of Object.keys(process.env)) {
      if (name.startsWith("AWS_")) delete process.env[name];
    }
    Object.assign(process.env, server.environment);
    return await use(server.urlOf("bench"));
  } finally {
    await server.stop();
  }
}
