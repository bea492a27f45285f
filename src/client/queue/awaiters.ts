/**
 * Finds out who awaits `close`, because a job that does cannot finish before it. V8's async stack
 * traces tell that for free, whereas an AsyncLocalStorage would slow down every promise.
 */

/** Whether a function of that name awaits the caller, which must have resumed from an `await`. */
export function isAwaitedBy(name: string): boolean {
  return String(stackBelow(isAwaitedBy, Error.prepareStackTrace)).includes(name);
}

/**
 * Where the functions that call or await `callee` are defined, nearest first.
 * It is empty if the runtime does not tell.
 */
export function callersOf(callee: CallableFunction): string[] {
  return sitesBelow(callee).map(placeOf);
}

/** Where the function that calls `callee` is defined. If it is a generator, so are those that iterate it. */
export function loopsOver(callee: CallableFunction): string[] {
  const sites = sitesBelow(callee);
  const loops = sites.slice(0, 1);
  // A built-in `next` lies between a generator and the function that resumes it.
  for (let at = 2; at < sites.length; at += 2) {
    const between = sites[at - 1]!;
    if (between.getFunctionName() !== "next" || between.getFileName()) break;
    loops.push(sites[at]!);
  }
  return loops.map(placeOf);
}

function sitesBelow(callee: CallableFunction): NodeJS.CallSite[] {
  const sites = stackBelow(callee, (_, all) => all);
  if (!Array.isArray(sites)) return [];
  return (sites as NodeJS.CallSite[]).filter((site) => "getEnclosingLineNumber" in site);
}

function placeOf(site: NodeJS.CallSite): string {
  return [
    site.getFileName(),
    site.getEnclosingLineNumber(),
    site.getEnclosingColumnNumber(),
  ].join();
}

function stackBelow(callee: CallableFunction, format: typeof Error.prepareStackTrace): unknown {
  const { prepareStackTrace, stackTraceLimit } = Error;
  // Unlike an assignment, this does not throw under --frozen-intrinsics.
  Reflect.set(Error, "stackTraceLimit", Infinity);
  Reflect.set(Error, "prepareStackTrace", format);
  const error = new Error();
  Error.captureStackTrace(error, callee);
  const { stack } = error;
  Reflect.set(Error, "prepareStackTrace", prepareStackTrace);
  Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  return stack;
}

/** A stack trace ends at a promise with several awaiters, so this one calls `wait` for each of them. */
export class SeparatelyAwaited extends Promise<void> {
  static override readonly [Symbol.species]: PromiseConstructor = Promise;
  readonly #wait: () => Promise<void>;

  constructor(work: Promise<void>, wait: () => Promise<void>) {
    super((resolve) => resolve(work));
    this.#wait = wait;
  }

  // biome-ignore lint/suspicious/noThenProperty: it is a promise
  override then<Value = void, Handled = never>(
    ...handlers: Parameters<typeof Promise.prototype.then<Value, Handled>>
  ): Promise<Value | Handled> {
    return this.#wait().then(...handlers);
  }
}
