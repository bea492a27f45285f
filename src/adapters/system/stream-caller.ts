import * as util from "node:util";

/** The functions with which Node's streams pull from an iterator. */
const PUMP =
  /^node:internal\/(streams\/from |streams\/pipeline pumpTo|webstreams\/readablestream )/;

/**
 * Whether the nearest caller inside Node is a stream that pulls, as `Readable.from` and `pipeline` do,
 * directly or through generators. Other runtimes cannot tell.
 */
export function isCalledByStream(): boolean {
  const caller = util.getCallSites?.(16).find(({ scriptName }) => scriptName.startsWith("node:"));
  return caller !== undefined && PUMP.test(`${caller.scriptName} ${caller.functionName}`);
}
