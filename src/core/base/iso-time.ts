/**
 * Returns ms since 1970, or NaN for an invalid time. That includes 31 February, which `Date.parse`
 * accepts as a day in March. A time without a zone is UTC, like every time that is printed.
 */
export function isoTime(text: string): number {
  const day = text.slice(0, 10);
  const midnightMs = Date.parse(day);
  if (Number.isNaN(midnightMs) || !new Date(midnightMs).toISOString().startsWith(day)) {
    return Number.NaN;
  }
  const isZoned = text === day || /(?:Z|[+-]\d{2}:?\d{2})$/i.test(text);
  return Date.parse(isZoned ? text : `${text}Z`);
}
