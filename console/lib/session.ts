/** The user that the console acts as. The session itself is a cookie that scripts cannot read. */
import { signal } from "@preact/signals";
import { get, request, send } from "./api.ts";

interface Session {
  readonly principal: string;
  readonly mechanism: string | null;
  readonly loginRequired: boolean;
}

export const session = signal<Session | undefined>(undefined);

export async function loadSession(): Promise<void> {
  session.value ??= await get<Session>("/session");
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
  await send("DELETE", "/session");
  location.reload();
}
