/** How the size of a topic or a partition is printed. */

const UNITS = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"] as const;

/** One word, such as `1.5MiB`, so that `awk` sees one column. */
export function formatSize(bytes: number | null): string {
  if (bytes === null) return "-";
  let value = bytes;
  let unit = 0;
  for (; value >= 1_023.95 && unit < UNITS.length - 1; unit++) value /= 1_024;
  return `${unit === 0 ? value : value.toFixed(1)}${UNITS[unit]}`;
}
