/** Starts and stops the SeaweedFS server of `tools/s3/server`. Run from the repository's root. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";

export interface S3Server {
  readonly endpoint: string;
  /** The keys, as the variables that a broker reads. */
  readonly environment: Readonly<Record<string, string>>;
  /** The URL of a store below `prefix`. */
  urlOf(prefix: string, bucket?: string): string;
  stop(): Promise<void>;
}

/** The first start installs SeaweedFS. */
const START_MS = 600_000;

export async function startS3Server(): Promise<S3Server> {
  const run = (command: string) =>
    promisify(execFile)("tools/s3/server", [command], { timeout: START_MS });
  const said = JSON.parse((await run("up")).stdout);
  return {
    endpoint: said.endpoint,
    environment: {
      AWS_ACCESS_KEY_ID: said.accessKeyId,
      AWS_SECRET_ACCESS_KEY: said.secretAccessKey,
    },
    urlOf: (prefix, bucket = said.bucket) =>
      `s3://${bucket}/${prefix}?endpoint=${said.endpoint}&region=${said.region}`,
    stop: async () => {
      await run("down");
    },
  };
}
