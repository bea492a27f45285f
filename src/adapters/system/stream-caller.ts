import * as util from "node:util";

/**
 * Whether the function that calls this was itself called by Node's streams, as by `Readable.from` or
 * `pipeline`. Other runtimes cannot tell.
 */
export function isCalledByStream(): boolean {
  const [, , caller] = util.getCallSites?.(3) ?? [];
  return /^node:internal\/(web)?streams\//.test(caller?.scriptName ?? "");
}
