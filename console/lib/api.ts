/** Requests to `/api/v1` of the broker that serves the page. */
import { signal } from "@preact/signals";
import type { ErrorResponse } from "./contract.ts";
import { newChangeHeader, noteAnswer } from "./repeats.ts";
import { warn } from "./results.ts";
import { fitsInPath, type Query, queryString } from "./router.ts";

const TIMEOUT_MS = 45_000;

/** False while the broker does not answer. lib/connection.ts keeps it up to date. */
export const online = signal(true);

/** The methods that the broker offers, once it has demanded a login: "password", "token" and "sign-on". */
export const loginMethods = signal<readonly string[] | undefined>(undefined);

export class RequestError extends Error {
  /** The HTTP status, or 0 if no response arrived. */
  readonly status: number;
  readonly retriable: boolean;
  /** The parameter at fault. */
  readonly field: string | null;
  /** A code of the error table, if the response has one. */
  readonly code: string | undefined;

  constructor(
    message: string,
    status: number,
    retriable: boolean,
    field: string | null = null,
    code?: string,
  ) {
    super(message);
    this.status = status;
    this.retriable = retriable;
    this.field = field;
    this.code = code;
  }
}

/** Makes an `ActionDialog` ask before it runs the action again. */
export const confirmationRequired = (question: string): RequestError =>
  new RequestError(question, 409, false, null, "CONFIRMATION_REQUIRED");

export const isNotFound = (error: Error | undefined): boolean =>
  error instanceof RequestError && error.status === 404;

export const isForbidden = (error: Error | undefined): boolean =>
  error instanceof RequestError && error.code?.endsWith("_AUTHORIZATION_FAILED") === true;

/** A tag for paths that encodes each value as one segment. */
export function path(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw(parts, ...values.map((value) => encodeURIComponent(value)));
}

/** The path of an item with any id. A browser cannot send "", "." or ".." as a segment. */
export function idPath(
  collection: "groups" | "queues" | "transactions" | "users",
  id: string,
  action = "",
): string {
  if (fitsInPath(id)) return `/${collection}/${encodeURIComponent(id)}${action}`;
  return `/${collection}/-${action}${queryString({ id })}`;
}

export async function get<T>(target: string, query: Query = {}, signal?: AbortSignal): Promise<T> {
  const signals = [AbortSignal.timeout(TIMEOUT_MS), ...(signal ? [signal] : [])];
  const [route, own] = target.split("?");
  return bodyOf(
    await request(route + queryString(query, own), { signal: AbortSignal.any(signals) }),
  );
}

/** Makes a change. A browser may repeat it, so it names the state that it wants, never a step. */
export function send<T = undefined>(
  method: "POST" | "PATCH" | "DELETE",
  target: string,
  body?: unknown,
): Promise<T> {
  return call(method, target, body, true);
}

/** A POST that changes nothing, such as a preview. */
export function ask<T>(target: string, body: unknown): Promise<T> {
  return call("POST", target, body, false);
}

/** A request to the schema registry's own API, which is at the root of the listener. */
export function callRegistry<T>(
  method: "GET" | "POST" | "PUT" | "DELETE",
  target: string,
  body?: unknown,
): Promise<T> {
  return call(method, target, body, method !== "GET" && !target.startsWith("/compatibility/"), "");
}

async function call<T>(
  method: string,
  target: string,
  body: unknown,
  isChange: boolean,
  base?: string,
): Promise<T> {
  const headers = {
    ...(body !== undefined && { "content-type": "application/json" }),
    ...(isChange && newChangeHeader()),
  };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const init = { method, signal, headers, body: body === undefined ? null : JSON.stringify(body) };
  return bodyOf(await request(target, { ...init, isChange }, base));
}

/** Rejects with a `RequestError` unless the status is a success. The broker's warnings go on screen. */
export async function request(
  target: string,
  { isChange = false, ...init }: RequestInit & { readonly isChange?: boolean },
  base = "/api/v1",
): Promise<Response> {
  const response = await fetch(base + target, { cache: "no-store", ...init }).catch(() => {
    const outcome = isChange ? " The change may have been applied." : "";
    throw new RequestError(`The broker did not answer.${outcome}`, 0, true);
  });
  noteAnswer(response, isChange);
  // `Exchange.warn` writes each text as a JSON string.
  for (const [text] of (response.headers.get("warning") ?? "").matchAll(
    /(?<=299 - )"(?:[^"\\]|\\.)*"/g,
  )) {
    warn(JSON.parse(text) as string);
  }
  if (response.ok) return response;
  const { status } = response;
  if (status === 401) {
    const offered = /methods="(.+)"/.exec(response.headers.get("www-authenticate") ?? "")?.[1];
    loginMethods.value ??= offered?.split(" ") ?? ["password"];
    if (isChange) throw new RequestError("Your session has ended.", status, false);
  }
  // A proxy in front of the broker answers with a body of its own.
  const body = await response.json().catch(() => ({}));
  const { error, message } = body as Partial<ErrorResponse> & { message?: string };
  if (error?.message === undefined) {
    const text = message ?? `The request failed with HTTP status ${status}.`;
    throw new RequestError(text, status, status >= 500);
  }
  throw new RequestError(error.message, status, error.retriable, error.field, error.code);
}

async function bodyOf<T>(response: Response): Promise<T> {
  if (response.status === 204) return undefined as T;
  return (await response.json().catch(() => {
    throw new RequestError("The broker's response was incomplete.", 0, true);
  })) as T;
}
