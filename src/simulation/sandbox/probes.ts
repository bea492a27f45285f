/**
 * Conditional breakpoints that never pause. They reach what no replaced global can: a native function
 * that was saved earlier, and a library's private variables. The session opens no port.
 */
import { randomUUID } from "node:crypto";
import type { Debugger, Runtime, Session } from "node:inspector";
import timers from "node:timers";
import { runInThisContext } from "node:vm";
import { type Patches, REAL_PROCESS } from "./patches.ts";

/** Calls `onCall` before each call of `target`. */
export interface CallProbe {
  readonly target: unknown;
  /** An expression that selects the calls. Default all. */
  readonly when?: string | undefined;
  readonly onCall: () => void;
}

/** Evaluates an expression before a statement of a library, in that statement's scope. */
export interface SourceProbe {
  readonly file: RegExp;
  readonly statement: RegExp;
  /** `$1` is the first group of `statement`, `$script` is the script's id, and `$call` is `onValue`. */
  readonly expression: string;
  readonly onValue?: (...values: [object, object]) => unknown;
}

/** Connecting takes about 0.3 s and discards optimized code, so consecutive tests share a session. */
const LINGER_MS = 2_000;
/** Saved, because a test runner's fake timers may replace them. */
const { clearTimeout, setTimeout } = timers;
/** A condition runs in the realm of its function, and Jest has two. */
const GLOBALS = new Set<object>([globalThis, runInThisContext("globalThis")]);

export class Probes {
  readonly #probes: readonly (CallProbe | SourceProbe)[];
  /** A global's name. Node's own modules shadow `globalThis` and `Symbol`. */
  readonly #key = `ottlaProbes_${randomUUID().slice(0, 8)}`;
  #session: Session | undefined;
  #linger: NodeJS.Timeout | undefined;

  constructor(probes: readonly (CallProbe | SourceProbe)[]) {
    this.#probes = probes;
  }

  activate(patches: Patches): void {
    clearTimeout(this.#linger);
    // A function, because Jest empties the objects that a test file has made global.
    const value = (index: number): unknown => this.#probes[index];
    for (const owner of GLOBALS) patches.define(owner, this.#key, { value });
    if (this.#session === undefined) this.#connect();
    this.#post("Debugger.setBreakpointsActive", { active: true });
    patches.onRestore(() => {
      this.#post("Debugger.setBreakpointsActive", { active: false });
      this.#linger = setTimeout(() => {
        this.#session?.disconnect();
        this.#session = undefined;
      }, LINGER_MS).unref();
    });
  }

  #connect(): void {
    try {
      const session = new (REAL_PROCESS.getBuiltinModule("node:inspector").Session)();
      session.connect();
      this.#session = session;
    } catch {
      // Node was built without the inspector, or its permission model denies it.
      return;
    }
    this.#session.on("Debugger.scriptParsed", ({ params }) => this.#probeScript(params));
    this.#post("Debugger.enable", { maxScriptsCacheSize: 0 });
    for (const probe of this.#probes) {
      if (!("target" in probe)) continue;
      const expression = `${this.#nameOf(probe)}.target`;
      this.#post("Debugger.setBreakpointOnFunctionCall", {
        objectId: this.#post<Runtime.EvaluateReturnType>("Runtime.evaluate", { expression })?.result
          .objectId,
        condition: `${probe.when ?? true} && void ${this.#nameOf(probe)}.onCall()`,
      });
    }
  }

  #probeScript({ scriptId, startLine, url }: Debugger.ScriptParsedEventDataType): void {
    for (const probe of this.#probes) {
      if (!("file" in probe && probe.file.test(url.replaceAll("\\", "/")))) continue;
      const script = this.#post<Debugger.GetScriptSourceReturnType>("Debugger.getScriptSource", {
        scriptId,
      });
      const found = probe.statement.exec(script?.scriptSource ?? "");
      if (found === null) continue;
      const before = found.input.slice(0, found.index).split("\n");
      const expression = probe.expression
        .replace("$1", found[1] ?? "")
        .replace("$script", scriptId)
        .replace("$call", `${this.#nameOf(probe)}.onValue`);
      this.#post("Debugger.setBreakpoint", {
        location: {
          scriptId,
          lineNumber: startLine + before.length - 1,
          columnNumber: before.at(-1)?.length,
        },
        condition: `void (${expression})`,
      });
    }
  }

  #nameOf(probe: CallProbe | SourceProbe): string {
    return `${this.#key}(${this.#probes.indexOf(probe)})`;
  }

  /** A session on its own thread answers within the call. Returns undefined for a refusal. */
  #post<Result>(method: string, parameters: object): Result | undefined {
    let result: Result | undefined;
    this.#session?.post(method, parameters, (_error, value) => {
      result = value as Result | undefined;
    });
    return result;
  }
}
