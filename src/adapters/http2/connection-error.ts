/** The text that grpc-js puts around the system's connection error. */
const WRAPPED =
  /^.*No connection established\. Last error: (?:Error: )?|\s*\.? Resolution note: .*$/gs;

/** The details of a failed call, without that text. */
export function plainDetails(details: string): string {
  return details.replace(WRAPPED, "");
}
