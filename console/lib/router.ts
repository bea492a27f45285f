/** The address bar as a signal. Every state of the console is a URL below `/console/`. */
import { signal } from "@preact/signals";

export const BASE = "/console/";

export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

export const address = signal(new URL(location.href));

/** The decoded path segments after `/console/`. */
export function segments(): readonly string[] {
  const parts = address.value.pathname.slice(BASE.length).split("/");
  return parts.filter((part) => part !== "").map(decode);
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export function param(name: string): string | undefined {
  return address.value.searchParams.get(name) ?? undefined;
}

/** A parameter that is null, undefined or false is left out. */
export function queryString(query: Query, base = ""): string {
  const params = new URLSearchParams(base);
  for (const [name, value] of Object.entries(query)) {
    if (value === undefined || value === null || value === false) params.delete(name);
    else params.set(name, String(value));
  }
  return params.size === 0 ? "" : `?${params}`;
}

export function href(path: readonly string[], query: Query = {}): string {
  return BASE + path.map(encodeURIComponent).join("/") + queryString(query);
}

/** The current page with some parameters changed. */
export function hrefWith(changes: Query): string {
  return address.value.pathname + queryString(changes, address.value.search);
}

export const topicHref = (name: string, tab?: string, query?: Query): string =>
  href(tab === undefined ? ["topics", name] : ["topics", name, tab], query);

/** Browsers remove `.` and `..` from a path, so such ids and the empty id go into the query. */
export const fitsInPath = (id: string): boolean => !/^\.{0,2}$/.test(id);

const idHref = (section: string, id: string): string =>
  fitsInPath(id) ? href([section, id]) : href([section], { id });

export const groupHref = (id: string): string => idHref("groups", id);

export const queueHref = (id: string): string => idHref("queues", id);

export const applicationHref = (id: string): string => href(["streams", id]);

/**
 * Closing a dialog makes its history entry equal to the one that opened it. Such an entry is spare: the
 * next page reuses it, and Back skips its twin.
 */
const isSpare = (): boolean => history.state?.opener === location.href;
let wasSpare = isSpare();

export function navigate(to: string, { replace = false } = {}): void {
  const url = new URL(to, location.href);
  if (replace || url.href === location.href || isSpare())
    history.replaceState(history.state, "", url);
  else history.pushState({ opener: location.href }, "", url);
  wasSpare = isSpare();
  if (url.pathname !== address.value.pathname) scrollTo(0, 0);
  address.value = url;
}

/** Changes parameters without adding to the browser's history. */
export function setParams(changes: Query): void {
  navigate(hrefWith(changes), { replace: true });
}

/** Makes plain links within the console navigate without loading the document again. */
export function startRouter(): void {
  addEventListener("popstate", () => {
    if (wasSpare && location.href === address.value.href) history.back();
    wasSpare = isSpare();
    address.value = new URL(location.href);
  });
  addEventListener("click", (event) => {
    const modified = event.metaKey || event.ctrlKey || event.shiftKey || event.altKey;
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    if (modified || event.defaultPrevented || !(link instanceof HTMLAnchorElement)) return;
    const inConsole = link.origin === location.origin && link.pathname.startsWith(BASE);
    if (!inConsole || link.target !== "" || link.hash !== "" || link.download !== "") return;
    event.preventDefault();
    navigate(link.href);
  });
}
