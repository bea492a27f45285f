/** Loads data for a component, and keeps it fresh while the tab is visible. */
import { signal } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { get, isForbidden, online } from "./api.ts";
import { type Query, queryString } from "./router.ts";

const REFRESH_MS = 3000;
/** A page of more items costs the brokers more, so it is refreshed less often. */
const LARGE_PAGE = { count: 100, refreshMs: 10_000 };

export interface Resource<T> {
  /** The latest value. It stays when a refresh fails. */
  readonly value: T | undefined;
  readonly error: Error | undefined;
  /** A refresh failed for another reason than the outage that the shell reports. */
  readonly stale: boolean;
  readonly reload: () => void;
}

export const visible = signal(!document.hidden);
document.addEventListener("visibilitychange", () => {
  visible.value = !document.hidden;
});

const generation = signal(0);

/** Reloads every resource on the page, as is needed after a change. */
export function refreshAll(): void {
  generation.value++;
}

/**
 * `key` identifies what `load` loads. When `variant` changes, such as a page number or a search,
 * the previous value stays until the next arrives. `everyMs` of Infinity loads once.
 */
export function useResource<T>(
  key: string,
  load: (signal: AbortSignal) => Promise<T>,
  { everyMs = REFRESH_MS, variant = "" } = {},
): Resource<T> {
  const [state, setState] = useState<{ key: string; value?: T | undefined; error?: Error }>({
    key,
  });
  const latestLoad = useRef(load);
  latestLoad.current = load;
  const active = visible.value;
  useEffect(() => {
    const controller = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    async function run(): Promise<void> {
      const outcome = await latestLoad.current(controller.signal).then(
        (value) => ({ value }),
        (error: Error) => ({ error }),
      );
      if (controller.signal.aborted) return;
      setState((old) => ({ key, value: old.key === key ? old.value : undefined, ...outcome }));
      // The brokers audit every refusal, so only a change or the user asks again.
      const isRefused = "error" in outcome && isForbidden(outcome.error);
      if (active && everyMs !== Infinity && !isRefused)
        timer = setTimeout(() => void run(), everyMs);
    }
    void run();
    return () => {
      controller.abort();
      clearTimeout(timer);
    };
  }, [key, variant, everyMs, active, generation.value]);
  const { value, error } = state.key === key ? state : { value: undefined, error: undefined };
  return { value, error, stale: error !== undefined && online.value, reload: refreshAll };
}

/** The response to a GET request. */
export function useApi<T>(target: string, query: Query = {}, wantedMs = REFRESH_MS): Resource<T> {
  const isLarge = Number(query["limit"]) > LARGE_PAGE.count;
  const everyMs = isLarge ? Math.max(wantedMs, LARGE_PAGE.refreshMs) : wantedMs;
  const variant = queryString(query);
  return useResource(target, (signal) => get<T>(target, query, signal), { everyMs, variant });
}
