/** Single sign-on. The broker runs the flow, and brings the browser back to the same page. */
import { BASE, navigate, queryString } from "./router.ts";
import { withStorage } from "./storage.ts";

const LOGGED_OUT = "ottla-logged-out";
const RESUMED_AT = "ottla-resumed-at";
/** A session that is lost again within this time would make the page redirect in a loop. */
const RESUME_GAP_MS = 10_000;

const meta = (name: string): string | undefined =>
  document.querySelector<HTMLMetaElement>(`meta[name="${name}"]`)?.content;

/** Why the login that led to this page failed. */
export const signOnError = meta("sign-on-error");

/** After a failure, the address bar still holds the provider's answer. */
export function restorePage(): void {
  const page = meta("sign-on-page");
  if (page !== undefined) navigate(page, { replace: true });
}

/** After a logout the provider asks again, so the next person at this browser is not let in. */
export function signOn(): void {
  const prompt = withStorage(() => localStorage.getItem(LOGGED_OUT)) ? "login" : undefined;
  location.assign(`${BASE}sign-on${queryString({ return: location.href, prompt })}`);
}

/** Logs in again without a click, unless the person has logged out in any tab. */
export function resumeSignOn(): void {
  withStorage(() => {
    const isRecent = Date.now() - Number(sessionStorage.getItem(RESUMED_AT)) < RESUME_GAP_MS;
    if (isRecent || localStorage.getItem(LOGGED_OUT)) return;
    sessionStorage.setItem(RESUMED_AT, String(Date.now()));
    signOn();
  });
}

export function setLoggedOut(isLoggedOut: boolean): void {
  withStorage(() => localStorage.setItem(LOGGED_OUT, isLoggedOut ? "true" : ""));
}
