import type { SchemaRegistry } from "../../client/schema/registry.ts";
import type { Target } from "../../resources/target.ts";
import type { ClusterOptions } from "../common.ts";

/** The import is lazy so that `--help` does not load gRPC. */
export async function openTarget(
  options: ClusterOptions,
  registry?: SchemaRegistry,
): Promise<Target> {
  const { Target } = await import("../../resources/target.ts");
  const { bootstrapServer: bootstrapServers, security, timeoutMs: requestTimeoutMs } = options;
  return new Target({ bootstrapServers, ...security, requestTimeoutMs }, registry);
}
