/** What export and import share. */
import { useEffect, useState } from "preact/hooks";

/** The browser holds the whole file in memory. */
export const MAX_FILE_BYTES = 128 * 1024 * 1024;

export function useClosed(): AbortSignal {
  const [controller] = useState(() => new AbortController());
  useEffect(() => () => controller.abort(), [controller]);
  return controller.signal;
}
