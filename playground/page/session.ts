/** The page's state. It drives the worker, and keeps the address bar in step with the run. */
import { effect, signal } from "@preact/signals";
import type { Speed } from "../lessons/lesson.ts";
import { lessonAt, SANDBOX } from "../lessons/lessons.ts";
import { fromLink, type Recording, toLink, type Verb } from "../recording.ts";
import type { Command, View } from "../run/player.ts";

/** The build defines these. */
declare const VERSION: string;
declare const WORKER_SOURCE: string;

/** A slow machine or a hidden tab slows the run down, instead of making it jump. */
const TICK_MS_MAX = 200;
/** Browsers limit how often a page may change its address. */
const ADDRESS_DELAY_MS = 300;

/** The run that was last opened. `view` is undefined until its cluster has started. */
export const opened = signal<Recording>({ lesson: SANDBOX.path, seed: 1, actions: [] });
export const view = signal<View | undefined>(undefined);
export const isPlaying = signal(true);
export const speed = signal<Speed>("1×");
/** Where the user has put the slider, until the replay arrives there. */
export const seekMs = signal<number | undefined>(undefined);
export const problem = signal<string | undefined>(undefined);

const workerUrl = URL.createObjectURL(new Blob([WORKER_SOURCE], { type: "text/javascript" }));
let worker: Worker | undefined;
let inFlight: Command | undefined;
let queue: Command[] = [];
let tickedAtMs = 0;
let frameRequest = 0;
let addressTimer = 0;

export function start(): void {
  addEventListener("hashchange", openAddress);
  openAddress();
  effect(() => {
    if (isPlaying.value) requestTick();
    else saveAddress();
  });
}

function open(recording: Recording): void {
  clearTimeout(addressTimer);
  opened.value = recording;
  view.value = undefined;
  problem.value = undefined;
  isPlaying.value = recording.end === undefined;
  speed.value = lessonAt(recording.lesson).speed ?? "1×";
  worker ??= startWorker();
  queue = [];
  send({ type: "open", recording });
}

export function act(verb: Verb, argument: string | number = ""): void {
  send({ type: "act", verb, argument: String(argument) });
}

export function pauseAnd(command: Command): void {
  isPlaying.value = false;
  if (command.type === "seek") seekMs.value = command.timeMs;
  // A drag, or a key that is held down, must not pile up replays or steps.
  queue = queue.filter(({ type }) => type !== command.type);
  send(command);
}

/** Puts the run so far into the address bar, and returns that link. */
export function link(): string {
  const now = view.peek();
  if (now && !now.isSeeking) history.replaceState(null, "", toLink(now.recording, VERSION));
  return location.href;
}

export function restart(seed: number): void {
  const recording = { lesson: opened.value.lesson, seed, actions: [] };
  history.pushState(null, "", toLink(recording, VERSION));
  open(recording);
}

function openAddress(): void {
  try {
    open(fromLink(location.hash, VERSION));
  } catch (error) {
    open(fromLink("", VERSION));
    problem.value = `${(error as Error).message} A new sandbox is running instead.`;
  }
}

function saveAddress(): void {
  clearTimeout(addressTimer);
  // A link that failed stays in the address bar, so that a reload reports it again.
  if (view.peek()?.hasDiverged) return;
  const { hash } = location;
  // The address changes a moment before `hashchange` reports it.
  addressTimer = window.setTimeout(() => location.hash === hash && link(), ADDRESS_DELAY_MS);
}

function startWorker(): Worker {
  const started = new Worker(workerUrl);
  started.onmessage = ({ data }: MessageEvent<View>) => onView(data);
  started.onerror = ({ message = "the worker did not start" }) => {
    started.terminate();
    worker = undefined;
    inFlight = undefined;
    isPlaying.value = false;
    problem.value = `The simulation has stopped: ${message}. Choose "Start again" for a new run.`;
  };
  return started;
}

function send(command: Command): void {
  queue.push(command);
  sendNext();
}

function sendNext(): void {
  if (inFlight || !worker) return;
  inFlight = queue.shift();
  if (inFlight) worker.postMessage(inFlight);
}

function onView(next: View): void {
  const type = inFlight?.type;
  inFlight = undefined;
  // The last view of the previous run may arrive after another run was opened.
  if (queue[0]?.type !== "open") {
    view.value = next;
    const isAtRest = !isPlaying.value || !next.canAdvance;
    if (type === "act" || (type !== "open" && isAtRest)) saveAddress();
  }
  if (queue.length === 0) {
    if (next.isSeeking) queue.push({ type: "tick", ms: 0 });
    else seekMs.value = undefined;
  }
  sendNext();
  requestTick(type === "tick");
}

function requestTick(followsTick = false): void {
  if (!followsTick) tickedAtMs = performance.now();
  cancelAnimationFrame(frameRequest);
  frameRequest = requestAnimationFrame(() => {
    if (inFlight || !isPlaying.value || !view.value?.canAdvance) return;
    const elapsedMs = Math.min(performance.now() - tickedAtMs, TICK_MS_MAX);
    tickedAtMs = performance.now();
    send({ type: "tick", ms: elapsedMs * Number.parseFloat(speed.value) });
  });
}
