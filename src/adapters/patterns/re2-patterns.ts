/** Patterns with re2js, which is loaded on first use. */
import type * as Re2 from "re2js";
import { OttlaError } from "../../core/model/errors.ts";
import type { Patterns } from "../../ports/patterns.ts";
import { loadPackage } from "../system/load-package.ts";
import { patternCost } from "./pattern-cost.ts";

/** Matching takes time in proportion to the compiled size, which counted repetitions multiply. */
const PROGRAM_INSTRUCTIONS_COUNT = 5_000;
/** librdkafka joins all patterns of a subscription into one, and applications list topics in them. */
const PATTERN_CHARACTERS = 5_000;
/** Each takes a third of a millisecond to compile. */
const UNICODE_CLASSES_COUNT = 333;
/** The estimate may be too high, so only a pattern far above the limit is refused uncompiled. */
const EXPANDED_COUNT = 2 * PROGRAM_INSTRUCTIONS_COUNT;
const FOLDED_RANGES_COUNT = 4;

export const re2Patterns: Patterns = {
  compile(pattern) {
    if (pattern.length > PATTERN_CHARACTERS) {
      throw invalid(`has ${pattern.length} characters; the limit is ${PATTERN_CHARACTERS}`);
    }
    const { expandedCount, foldedRangesCount, unicodeClassesCount } = patternCost(pattern);
    if (unicodeClassesCount > UNICODE_CLASSES_COUNT) {
      throw invalid(
        `has ${unicodeClassesCount} Unicode classes; the limit is ${UNICODE_CLASSES_COUNT}`,
      );
    }
    if (expandedCount > EXPANDED_COUNT) {
      throw invalid(
        `compiles to about ${expandedCount} instructions; the limit is ${PROGRAM_INSTRUCTIONS_COUNT}`,
      );
    }
    if (foldedRangesCount > FOLDED_RANGES_COUNT) {
      throw invalid(
        `ignores case in ${foldedRangesCount} ranges beyond ASCII; the limit is ${FOLDED_RANGES_COUNT}`,
      );
    }
    const { RE2JS, RE2JSException } = loadPackage<typeof Re2>("re2js");
    let compiled: Re2.RE2JS;
    try {
      compiled = RE2JS.compile(pattern);
    } catch (thrown) {
      if (thrown instanceof RE2JSException) throw invalid(`is invalid: ${thrown.message}`);
      throw thrown;
    }
    const size = compiled.programSize();
    if (size > PROGRAM_INSTRUCTIONS_COUNT) {
      throw invalid(`compiles to ${size} instructions; the limit is ${PROGRAM_INSTRUCTIONS_COUNT}`);
    }
    return (text) => compiled.matches(text);
  },
};

function invalid(problem: string): OttlaError {
  return new OttlaError("INVALID_REGULAR_EXPRESSION", `the pattern ${problem}`);
}
