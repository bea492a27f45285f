/** The HTTP headers by which the console learns that a browser has repeated a change. */
export const REPEAT_HEADERS = {
  /** In a request: unique to one change. */
  change: "ottla-change",
  /** In a response: the listener has seen the change before. */
  repeat: "ottla-repeat",
  /** In every response: unique to one run of one listener. */
  listener: "ottla-listener",
} as const;
