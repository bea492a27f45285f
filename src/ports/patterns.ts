/** Regular expressions from clients. `RegExp` backtracks, so one pattern could stall the broker. */
export interface Patterns {
  /**
   * Returns a test of whether a whole text matches, which takes time linear in the text. The syntax
   * is that of RE2, as in Kafka. Throws INVALID_REGULAR_EXPRESSION.
   */
  compile(pattern: string): (text: string) => boolean;
}
