import { freePorts } from "../../src/main/local-cluster.ts";

/** A port for another program. One from `listen(0)` could go to a connection before it is bound. */
export async function freePort(): Promise<number> {
  const [port] = await freePorts(1);
  return port as number;
}
