/** How the size of a topic or a partition is printed. */
import { formatSize as knownSize } from "../../core/base/quantities.ts";

/** One word, such as `1.5MiB`, so that `awk` sees one column. */
export function formatSize(bytes: number | null): string {
  return bytes === null ? "-" : knownSize(bytes);
}
