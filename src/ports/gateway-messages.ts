/**
 * The messages of the gateway channel. One stream carries one call of the public gRPC API, which a
 * broker makes on behalf of its own client.
 */
import type { ItemError } from "../core/metadata/commands.ts";
import type { SetAsideBroker } from "../core/model/set-aside.ts";
import type { Identity } from "../core/security/identity.ts";

export interface GatewayOpen extends Identity {
  readonly type: "open";
  /** A method of the public API, `Ping`, `Traffic` or `ProbeReplicas`. */
  readonly method: string;
  readonly clientAddress: string;
  readonly clientId: string;
  /** The client's protocol and IP address. */
  readonly protocol: string;
  readonly host: string;
  /** 0 for a streaming method. */
  readonly timeoutMs: number;
}

export type GatewayUp =
  | GatewayOpen
  /** With `confirm`, the receiver answers `taken` once it has read the message. */
  | { readonly type: "message"; readonly bytes: Uint8Array; readonly confirm: boolean }
  | { readonly type: "half-close" };

/** The opener closes the stream after `end`. */
export type GatewayDown =
  | { readonly type: "message"; readonly bytes: Uint8Array }
  | { readonly type: "taken" }
  | { readonly type: "end"; readonly error: ItemError | null };

/** The JSON response of `Traffic`: a broker's totals since it started. */
export interface TrafficTotals {
  readonly recordsIn: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** The log directories that are full. They come along because the same callers need them. */
  readonly fullDirectories?: readonly string[];
  /** The followers that hold committed records which their leader lacks. */
  readonly divergedCount?: number;
  /** What the broker's clients wait for, while it is saturated. */
  readonly saturation?: "commits" | "cpu" | undefined;
  /** All brokers that are set aside, as the controller last told this one. */
  readonly setAside?: readonly SetAsideBroker[];
}
