/** The user that the console acts as. The session itself is a cookie that scripts cannot read. */
import { signal } from "@preact/signals";
import { get, request, send } from "./api.ts";
import { refreshAll } from "./resource.ts";
import { setLoggedOut } from "./sign-on.ts";

interface Session {
  readonly principal: string;
  readonly groups?: readonly string[];
  readonly mechanism: string | null;
  readonly loginRequired: boolean;
}

export const session = signal<Session | undefined>(undefined);

export const isSignedOn = (): boolean => session.value?.mechanism === "OIDC";

/** The title of an empty list. Brokers omit what ACLs hide, and do not say that they did. */
export const noneVisible = (things: string, otherwise = `No ${things} yet`): string =>
  session.value?.loginRequired ? `No ${things} that you may see` : otherwise;

/** Only single sign-on changes a session's groups. */
export async function loadSession(): Promise<void> {
  const before = session.value;
  if (before !== undefined && !isSignedOn()) return;
  const latest = await get<Session>("/session");
  if (JSON.stringify(latest) === JSON.stringify(before)) return;
  session.value = latest;
  if (before !== undefined) refreshAll();
  else if (isSignedOn()) setLoggedOut(false);
}

export function basic(user: string, password: string): string {
  return `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
}

/** The document loads again, so that nothing of the previous user stays in memory. */
export async function logIn(authorization: string): Promise<void> {
  await request("/session", { method: "POST", headers: { authorization } });
  location.reload();
}

export async function logOut(): Promise<void> {
  if (isSignedOn()) setLoggedOut(true);
  await send("DELETE", "/session");
  location.reload();
}
