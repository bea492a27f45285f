import type { ClientEnvironment } from "../../src/client/environment.ts";
import type { ClientOptions } from "../../src/client/options.ts";
import type { Ledger } from "./ledger.ts";
import type { Timeline } from "./timeline.ts";

/** What the producers and the consumers share. */
export interface ClientContext {
  readonly options: ClientOptions & { readonly environment: ClientEnvironment };
  readonly ledger: Ledger;
  readonly timeline: Timeline;
}
