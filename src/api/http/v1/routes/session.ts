/** `/session`: log in, who am I, log out. */
import { z } from "zod";
import type { Session } from "../../../../server/access/login/session.ts";
import type { Caller } from "../../../../server/operations/caller.ts";
import { type Route, route } from "../route.ts";

export const SessionInfo = z.object({
  principal: z.string().describe("Such as User:alice. Without a login it is User:ANONYMOUS."),
  groups: z.array(z.string()).describe("The token's groups, which ACLs name as Group:NAME."),
  mechanism: z
    .string()
    .nullable()
    .describe("Basic, Bearer, OIDC or certificate; null without a login."),
  expiresAt: z.string().nullable().describe("ISO 8601; null if the login does not expire."),
  loginRequired: z.boolean(),
});

export const SESSION_ROUTES: readonly Route[] = [
  route({
    method: "GET",
    path: "/session",
    name: "getSession",
    summary: "Identify the caller",
    response: SessionInfo,
    handle: async ({ exchange: { caller, context } }) =>
      infoOf(caller, context.login?.isRequired === true),
  }),
  route({
    method: "POST",
    path: "/session",
    name: "logIn",
    summary: "Exchange the Authorization header for a session cookie",
    response: SessionInfo,
    handle: async ({ exchange: { caller, context, request, response } }) => {
      const { login } = context;
      if (login?.isRequired !== true) return infoOf(caller, false);
      // A cookie cannot renew itself, or a stolen one would last for ever.
      if (!request.headers.authorization) return infoOf(caller, true);
      const { cookie, session } = login.cookies.open(request, caller.session as Session);
      response.setHeader("set-cookie", cookie);
      return infoOf({ ...caller, session }, true);
    },
  }),
  route({
    method: "DELETE",
    path: "/session",
    name: "logOut",
    summary: "End the session of the cookie",
    handle: async ({ exchange: { context, request, response } }) => {
      const cookie = context.login?.cookies.close(request);
      if (cookie !== undefined) response.setHeader("set-cookie", cookie);
    },
  }),
];

function infoOf(caller: Caller, loginRequired: boolean): z.infer<typeof SessionInfo> {
  const { expiresAtMs = Number.POSITIVE_INFINITY, mechanism = null } =
    (caller.session as Session | undefined) ?? {};
  const expiresAt = Number.isFinite(expiresAtMs) ? new Date(expiresAtMs).toISOString() : null;
  return {
    principal: caller.principal,
    groups: [...caller.groups],
    mechanism,
    expiresAt,
    loginRequired,
  };
}
