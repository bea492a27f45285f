/**
 * A header of a unary gRPC call or a request to the schema registry. The broker first confirms with the
 * controller that its metadata is current, and refuses the request if it cannot.
 */
export const CONFIRM_METADATA = "ottla-confirm-metadata";
export const CONFIRMING_HEADERS: Readonly<Record<string, string>> = { [CONFIRM_METADATA]: "1" };
