/** Watches the broker that serves the page, and reloads the page's data when it is back. */
import { signal } from "@preact/signals";
import { get, loginMethods, online, RequestError } from "./api.ts";
import type { ApiInfo } from "./contract.ts";
import { refreshAll } from "./resource.ts";
import { loadSession } from "./session.ts";

const PROBE_EVERY_MS = 1500;
/** A frozen broker keeps its connections open, so only a timeout reveals it. */
const PROBE_TIMEOUT_MS = 5000;

export const servedBy = signal<ApiInfo | undefined>(undefined);

export async function watchConnection(): Promise<void> {
  // A login loads the document again.
  while (loginMethods.value === undefined) {
    if (!document.hidden || servedBy.value === undefined) await probe();
    await new Promise((resolve) => setTimeout(resolve, PROBE_EVERY_MS));
  }
}

async function probe(): Promise<void> {
  let answered = true;
  try {
    const info = await get<ApiInfo>("", {}, AbortSignal.timeout(PROBE_TIMEOUT_MS));
    if (JSON.stringify(info) !== JSON.stringify(servedBy.value)) servedBy.value = info;
    await loadSession();
  } catch (error) {
    answered = error instanceof RequestError && error.status > 0 && error.status < 500;
  }
  if (answered && !online.value) refreshAll();
  online.value = answered;
}
