/** Compares strings independently of the locale, so that every broker sorts alike. */
export function byCodeUnits(left: string, right: string): number {
  if (left === right) return 0;
  return left < right ? -1 : 1;
}
