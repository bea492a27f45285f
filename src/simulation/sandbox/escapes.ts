/**
 * Fails a run whose code reaches the real world. Virtual time races ahead of real I/O, so such a run
 * would depend on the machine's speed, even if two runs happened to agree.
 */
import { AsyncResource, createHook } from "node:async_hooks";
import childProcess from "node:child_process";
import dgram from "node:dgram";
import fs from "node:fs";
import net from "node:net";
import timers from "node:timers";
import { MessagePort } from "node:worker_threads";
import { systemRandom } from "../../adapters/system/system-random.ts";
import { GrpcTransport } from "../../client/cluster/grpc-transport.ts";
import { canRun, currentGuest, type Guest, runOutside } from "./guest.ts";
import type { Call, Patches } from "./patches.ts";
import { errorWithLongStack, isApplication, isApplicationRunning, placesOf } from "./stacks.ts";

const USE_A_FAKE = "Do that before simulate(), or use a fake that works in memory.";
const TIMER =
  "It set a real timer, through a function that was saved before simulate(). Look the function up at each call.";
const RANDOM =
  "It drew real random bytes. Look the function up at each call, and pass it no callback.";
const FILES = `It used the real file system, directly or by an import(). ${USE_A_FAKE}`;
const NETWORK = `It used the real network. ${USE_A_FAKE}`;
const THREAD = `It used another thread or process. ${USE_A_FAKE}`;
const CLIENT =
  "It used a client without the simulated environment. Pass all of clientOptions to the client.";
const PROMISE = `It awaited a promise that was settled from outside, such as that of an import(). ${USE_A_FAKE}`;
const THENABLE =
  "It ran on while it was crashed or frozen, because a thenable or callback resumed it. Wrap the thenable in Promise.resolve(), or the callback in the process's bind().";

/** By the type of Node's async resource. */
const EXPLANATIONS: readonly (readonly [RegExp, string])[] = [
  [/^(Timeout|Immediate)$/, TIMER],
  [/^RANDOMBYTES/, RANDOM],
  [/^(FS|FILE|DIR|STAT)/, FILES],
  [/^(TCP|UDP|TLS|HTTP|GET|QUERY|DNS)/, NETWORK],
  [/^(WORKER|MESSAGEPORT|PROCESS|PIPE)/, THREAD],
];
/** These finish within the event that starts them. */
const MICROTASKS = new Set(["PROMISE", "TickObject", "Microtask"]);
/** `gzipSync` and `scryptSync` create the same resources as their asynchronous forms. */
const SYNCHRONOUS =
  /(Sync|\bsyncBufferWrapper)\b.* \(node:(zlib|internal\/crypto\/(?!random|keygen))/;

export function detectEscapes(patches: Patches): void {
  const hook = createHook({
    init: checkResource,
    before: checkResumption,
    promiseResolve: checkCanRun,
  }).enable();
  patches.onRestore(() => hook.disable());
  forbidUnseenCalls(patches);
  allowOutput(patches);
}

function checkResource(_id: number, type: string, _trigger: number, resource: object): void {
  const guest = currentGuest();
  if (guest === undefined) return;
  if (MICROTASKS.has(type) || resource instanceof AsyncResource) {
    // Unlike the `before` hook, this one has the application's code on its stack.
    checkResumption();
    checkCanRun();
    return;
  }
  // A signal handler is harmless, because the simulation sends no signals.
  if (type === "SIGNALWRAP") return;
  const known = EXPLANATIONS.find(([types]) => types.test(type))?.[1];
  const error = errorWithLongStack(
    known ?? `It started real asynchronous work (${type}). ${USE_A_FAKE}`,
  );
  if (SYNCHRONOUS.test(String(error.stack))) return;
  guest.onEscape(error);
  // A real interval would keep the test's process alive. The timer is still under construction here.
  if (type === "Timeout")
    void Promise.resolve().then(() => timers.clearTimeout(resource as NodeJS.Timeout));
}

/** A guest's code may run only within an event of its world. */
function checkResumption(): void {
  const guest = currentGuest();
  if (guest === undefined) return;
  const { world } = guest.incarnation;
  if (!world.isInTurn) guest.onEscape(errorWithLongStack(PROMISE));
  if (canRun(guest)) guest.ranInEvent = world.eventsCount;
}

/** `await` gives a thenable a callback that nothing can hold back. A process that ends itself may finish its event. */
function checkCanRun(): void {
  const guest = currentGuest();
  if (
    !guest?.isProcess ||
    canRun(guest) ||
    guest.ranInEvent === guest.incarnation.world.eventsCount
  )
    return;
  if (isApplicationRunning()) guest.onEscape(errorWithLongStack(THENABLE));
}

/** Calls that create no async resource, or only after the caller has left the stack. */
function forbidUnseenCalls(patches: Patches): void {
  const forbid = (owner: object, names: readonly string[], message: string): void => {
    for (const name of names)
      patches.replace(owner, name, ({ guest }) => refuse(guest, errorWithLongStack(message)));
  };
  // A client draws a number in its constructor, where the application's line is on the stack.
  forbid(systemRandom, ["below"], CLIENT);
  forbid(GrpcTransport.prototype, ["connect"], CLIENT);
  forbid(globalThis, ["fetch"], NETWORK);
  forbid(net.Socket.prototype, ["connect", "write"], NETWORK);
  forbid(net.Server.prototype, ["listen"], NETWORK);
  forbid(dgram.Socket.prototype, ["send"], NETWORK);
  forbid(MessagePort.prototype, ["postMessage"], THREAD);
  forbid(childProcess, ["execSync", "execFileSync", "spawnSync"], THREAD);
  forbid(fs, ["createReadStream", "createWriteStream"], FILES);
  const now: object = Reflect.get(globalThis, "Temporal")?.Now ?? {};
  const readers = Object.getOwnPropertyNames(now).filter((name) => name !== "timeZoneId");
  forbid(now, readers, "It read the real clock with Temporal.Now. Use Date.now().");
  for (const name of Object.keys(fs).filter((key) => key.endsWith("Sync"))) {
    patches.replace(fs, name, ({ guest, original }) => {
      // Module loaders, source maps and loggers use these too, so only a direct call counts.
      const error = errorWithLongStack(FILES);
      return placesOf(error).slice(0, 1).some(isApplication)
        ? refuse(guest, error)
        : runOutside(original);
    });
  }
}

/** The run fails even if the application catches the error. */
function refuse(guest: Guest, error: Error): never {
  guest.onEscape(error);
  throw error;
}

/** Test runners use timers, sockets and randomness to print, and to map stack traces. */
function allowOutput(patches: Patches): void {
  const outside = ({ original }: Call): unknown => runOutside(original);
  for (const name of Object.keys(console)) patches.replace(console, name, outside);
  for (const stream of [process.stdout, process.stderr]) patches.replace(stream, "write", outside);
  // Loggers such as pino write to the descriptors of standard output and standard error.
  patches.replace(fs, "write", ({ original }, fd: number, text: unknown, ...rest: unknown[]) => {
    if ((fd !== 1 && fd !== 2) || typeof text !== "string") return original();
    (fd === 1 ? process.stdout : process.stderr).write(text);
    return process.nextTick(rest.at(-1) as () => void, null, Buffer.byteLength(text), text);
  });
  patches.replace(process, "emitWarning", outside);
  patches.replace(Error, "prepareStackTrace", outside);
}
