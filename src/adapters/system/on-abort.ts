/**
 * Shares one listener among all waits on a signal. Removing a listener is a linear search, and Node
 * warns of a leak above ten listeners, so a thousand waits on one signal would be slow and noisy.
 */
class Waits extends Set<() => void> {
  readonly notify = (): void => {
    for (const each of this) each();
    this.clear();
  };
}

const WAITS = new WeakMap<AbortSignal, Waits>();

/**
 * Calls `callback` once when the signal aborts. It is never called for a signal that has already
 * aborted. Returns an idempotent function that cancels the wait.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  const waits = WAITS.get(signal) ?? new Waits();
  if (waits.size === 0) {
    WAITS.set(signal, waits);
    signal.addEventListener("abort", waits.notify, { once: true });
  }
  // Wrap the callback, so that the same callback can be registered twice.
  const wait = (): void => callback();
  waits.add(wait);
  return () => {
    waits.delete(wait);
    // Node never collects a signal of `AbortSignal.any` while it has a listener.
    if (waits.size === 0) signal.removeEventListener("abort", waits.notify);
  };
}
