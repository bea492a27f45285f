/**
 * Delta debugging (Zeller and Hildebrandt 2002, ddmin). Each fault has its own time, whichever others
 * are left out. No single fault can be left out of the last list for which `fails` returned true.
 */
export async function shrinkFaults<Fault>(
  faults: readonly Fault[],
  fails: (faults: readonly Fault[]) => Promise<boolean>,
): Promise<void> {
  if (await fails([])) return;
  let best = faults;
  let parts = 2;
  while (best.length >= 2) {
    const size = Math.ceil(best.length / parts);
    const fewer = await withoutOnePiece(best, size, fails);
    if (fewer !== undefined) {
      best = fewer;
      parts = Math.max(2, parts - 1);
    } else if (size === 1) return;
    else parts = Math.min(best.length, parts * 2);
  }
}

/** Tries the latest piece first, because most faults come after the one that matters. */
async function withoutOnePiece<Fault>(
  faults: readonly Fault[],
  size: number,
  fails: (faults: readonly Fault[]) => Promise<boolean>,
): Promise<readonly Fault[] | undefined> {
  for (let to = faults.length; to > 0; to -= size) {
    const rest = [...faults.slice(0, Math.max(0, to - size)), ...faults.slice(to)];
    if (rest.length > 0 && (await fails(rest))) return rest;
  }
  return undefined;
}
