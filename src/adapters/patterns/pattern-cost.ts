/**
 * Estimates from its text what a pattern costs to compile. re2js expands counted repetitions and folds
 * the case of each character in a range, so 1,000 characters can take a second and 200 MB.
 */

/** One token of RE2's syntax. The groups are: flags alone, a class, and the counts of a repetition. */
const TOKEN =
  /\\Q.*?(?:\\E|$)|\\[pPx]\{[^}]*\}|\\.|(\(\?[a-zA-Z-]*\))|(\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*\]?)|\{(\d+)(?:,(\d*))?\}|./gsu;
const IGNORES_CASE = /\(\?[a-zA-Z]*i/;
/** The end of a range beyond ASCII. */
const WIDE_RANGE = /-(?:\\x\{|[^\0-\x7f])/g;

export interface PatternCost {
  /** Characters and classes, with every counted repetition written out. */
  readonly expandedCount: number;
  /** Ranges that may have thousands of characters whose case is ignored. */
  readonly foldedRangesCount: number;
  /** Uses of `\p` and `\P`. */
  readonly unicodeClassesCount: number;
}

export function patternCost(pattern: string): PatternCost {
  const outer: number[] = [];
  let [count, lastCount, wideCount] = [0, 0, 0];
  for (const [token, flags, characters, least, most] of pattern.matchAll(TOKEN)) {
    // A repetition after one of these applies to what came before.
    if (flags !== undefined || /^(?:\\Q\\E|[*+?])$/.test(token)) continue;
    if (least !== undefined) {
      const times = Math.max(1, Number(most || least));
      count += lastCount * (times - 1);
      lastCount *= times;
    } else if (token === "(") {
      outer.push(count);
      [count, lastCount] = [0, 0];
    } else if (token === ")") {
      lastCount = count + 1;
      count = lastCount + (outer.pop() ?? 0);
    } else {
      wideCount += characters?.match(WIDE_RANGE)?.length ?? 0;
      lastCount = token.startsWith("\\Q") ? token.length : 1;
      count += lastCount;
    }
  }
  return {
    expandedCount: outer.reduce((sum, each) => sum + each, count),
    foldedRangesCount: IGNORES_CASE.test(pattern) ? wideCount : 0,
    unicodeClassesCount: pattern.match(/\\p/gi)?.length ?? 0,
  };
}
