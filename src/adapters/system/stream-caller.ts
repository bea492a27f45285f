/** Tells from the stack who asks an iterator for an item. The patterns cover Node, Bun and Deno. */

const FRAMES_COUNT = 32;
/** Frames that only pass a call on, or that run the microtask queue between a function and its awaiters. */
const PASSING =
  /node:internal\/(process\/task_queues|timers|per_context|webstreams\/util)|ext:(core|deno_webidl)\/|\((<anonymous>|native\b.*|index \d+)\)$/;
const RUNTIME = /[( ](node|ext|internal|bun):/;
/** Bun's web streams have no frames, so the stack ends at a generator's `next`, or at the `pull` that calls it. */
const BUN_WEB_STREAM = /at next \(unknown\)($|\n\s*at pull )/;
/** The functions with which streams pull from their source. */
const PULLING = [
  /[/:]streams\/from\b/,
  /\bpumpTo\w+ .*[/:]streams\/pipeline\b/,
  /(\.read|<anonymous>) \(.*[/:]streams\/readable\b/,
  /\/webstreams\/readablestream\b/,
  /ReadableStream.*deno_web\/06_streams/,
];

/**
 * Whether a stream waits for the current call of `callee`, directly or through generators. Only the
 * runtime's nearest frame counts, because a stream's listener or `write` may start a loop of its own.
 */
export function isCalledByStream(callee: (...args: never[]) => unknown): boolean {
  const frames = framesAbove(callee).filter((frame) => !PASSING.test(frame));
  // A loop has a frame of its own. Without one, native code is the caller.
  if (frames.length === 0 || BUN_WEB_STREAM.test(frames.join("\n"))) return true;
  const nearest = frames.find((frame) => RUNTIME.test(frame));
  return nearest !== undefined && PULLING.some((pattern) => pattern.test(nearest));
}

/** Unlike `util.getCallSites`, an error's stack includes the functions that await the caller. */
function framesAbove(callee: (...args: never[]) => unknown): string[] {
  const { prepareStackTrace, stackTraceLimit } = Error;
  // `Reflect.set` does not throw if `Error` is frozen.
  Reflect.set(Error, "prepareStackTrace", undefined);
  Reflect.set(Error, "stackTraceLimit", FRAMES_COUNT);
  try {
    const error = new Error();
    Error.captureStackTrace(error, callee);
    return String(error.stack).split("\n").slice(1);
  } finally {
    Reflect.set(Error, "prepareStackTrace", prepareStackTrace);
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}
