/** The form of a route of `/api/v1`. The router and the OpenAPI document are both made from it. */
import type { z } from "zod";
import type { HttpApi } from "../../../core/config/http-config.ts";
import type { Gateway } from "../../services/gateway/gateway.ts";
import type { Exchange } from "../exchange.ts";

/** The names in braces. */
type ParamsOf<Path> = Path extends `${string}{${infer Name}}${infer Rest}`
  ? Name | ParamsOf<Rest>
  : never;

export interface Call<Param extends string = string, Query = unknown, Body = unknown> {
  readonly exchange: Exchange;
  readonly gateway: Gateway;
  readonly params: Readonly<Record<Param, string>>;
  readonly query: Query;
  readonly body: Body;
}

/** The result of a handler that has written the response itself. */
export const SENT = Symbol("sent");

export interface RouteSpec<Path extends string, Query, Body, Response> {
  readonly method: "GET" | "POST" | "PATCH" | "DELETE";
  /** Below `/api/v1`. */
  readonly path: Path;
  /** The entry of `http.apis` that enables the route. Default: any. */
  readonly api?: HttpApi;
  /** The operation's id in the OpenAPI document. */
  readonly name: string;
  readonly summary: string;
  readonly query?: z.ZodType<Query>;
  /** Optional request headers, with their descriptions. */
  readonly headers?: Readonly<Record<string, string>>;
  /** A JSON body. */
  readonly body?: z.ZodType<Body>;
  /** Bodies that the handler reads itself, by media type. */
  readonly accepts?: Readonly<Record<string, z.ZodType>>;
  /** Without one, the response is 204. */
  readonly response?: z.ZodType<Response>;
  /** The data of the events, if the route can answer with an event stream. */
  readonly events?: z.ZodType;
  /** Default 200. */
  readonly status?: number;
  handle(call: Call<ParamsOf<Path>, Query, Body>): Promise<Loose<NoInfer<Response>> | typeof SENT>;
}

/** Handlers may return the read-only arrays of the SDK. */
type Loose<Value> = Value extends readonly (infer Item)[]
  ? readonly Loose<Item>[]
  : Value extends object
    ? { readonly [Key in keyof Value]: Loose<Value[Key]> }
    : Value;

export type Route = Omit<RouteSpec<string, unknown, unknown, unknown>, "handle"> & {
  handle(call: Call): Promise<unknown>;
};

export function route<Path extends string, Query, Body, Response = void>(
  spec: RouteSpec<Path, Query, Body, Response>,
): Route {
  return spec as Route;
}
