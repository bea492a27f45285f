/** What a sample program needs to know about this cluster. */
import type { Options } from "../../lib/command-line.ts";

export interface Security {
  /** Set if the listener serves TLS. */
  readonly caFile?: string | undefined;
  /** Set if the listener needs a login. Programs read the password from `OTTLA_PASSWORD`. */
  readonly login?: { readonly user: string; readonly mechanism: string } | undefined;
}

export interface Target extends Security {
  readonly topic: string;
  /** Addresses, separated by commas. For HTTP, the origin. */
  readonly servers: string;
  /** The options of the `ottla` command for TLS and the login. */
  readonly credentials: Options;
  /** The broker's release. */
  readonly version: string;
}

export interface Step {
  readonly about: string;
  readonly code: string;
}

export interface Client {
  readonly id: string;
  readonly label: string;
  readonly protocol: "kafka" | "grpc" | "http";
  readonly about: string;
  readonly install?: (target: Target) => readonly Step[];
  /** Set if the snippet is a program, and not a list of commands. */
  readonly file?: { readonly name: string; readonly run: string };
  readonly snippet: (target: Target) => string;
}

/** A string literal in JavaScript, Python, Go and Java. */
export const text = (value: string): string => JSON.stringify(value);

/** Joins the lines that apply. */
export const lines = (...all: readonly (string | false | undefined)[]): string =>
  all.filter((line) => typeof line === "string").join("\n");
