/** Prints the readers that are wrongly taken for a loop, or for none. It runs under Node, Bun and Deno. */
import { once } from "node:events";
import { createServer, get } from "node:http";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { compose, Duplex, Readable, Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { setTimeout } from "node:timers/promises";
import { type Asker, iteratorOf } from "../../src/client/consumer/loop-requests.ts";

type Source = AsyncIterableIterator<number>;
type Reader = (source: Source) => Promise<unknown>;

/** `finishedCount` counts the requests that would finish a message. */
function counting() {
  const seen = { finishedCount: 0, source: undefined as unknown as Source };
  const done = { done: true, value: undefined } as const;
  let last: Asker | undefined;
  let value = 0;
  seen.source = iteratorOf<number>({
    request: async (asker, isLoop) => {
      if (isLoop && asker === last) seen.finishedCount++;
      last = asker;
      return ++value > 4 ? done : { done: false, value };
    },
    end: () => done,
  });
  return seen;
}

const sink = () => new Writable({ objectMode: true, write: (_, __, done) => done() });
const webSink = () => new WritableStream({ write: () => setTimeout(1) });

async function* passOn(source: AsyncIterable<number>) {
  for await (const item of source) yield item;
}
async function* delegate(source: AsyncIterable<number>) {
  yield* source;
}
async function* filterSlowly(source: AsyncIterable<number>) {
  for await (const item of source) if (await setTimeout(1, item > 2)) yield item;
}
async function* startLater(source: AsyncIterable<number>) {
  await setTimeout(1);
  yield* passOn(source);
}
async function loop(source: AsyncIterable<number>): Promise<void> {
  for await (const _ of source);
}
const ownRead = (source: AsyncIterator<number>) =>
  new Readable({
    objectMode: true,
    async read() {
      this.push((await source.next()).value ?? null);
    },
  });
const ownPull = (source: AsyncIterator<number>) =>
  new ReadableStream({
    async pull(controller) {
      const { done, value } = await source.next();
      if (done) controller.close();
      else controller.enqueue(value);
    },
  });

const STREAMS: Record<string, Reader> = {
  pipeline: (source) => pipeline(source, sink()),
  "pipeline to a web stream": (source) => pipeline(source, webSink()),
  "Readable.from": (source) => pipeline(Readable.from(source), sink()),
  "ReadableStream.from": (source) => ReadableStream.from(source).pipeTo(webSink()),
  "Duplex.from": (source) => pipeline(Duplex.from(source), sink()),
  compose: (source) => pipeline(compose(source, passOn), sink()),
  "own read": (source) => pipeline(ownRead(source), sink()),
  "own pull": (source) => ownPull(source).pipeTo(webSink()),
};

const OTHERS: Record<string, Reader> = {
  race: async (source) => {
    while (!(await Promise.race([source.next(), setTimeout(50)]))?.done);
  },
  "a detached next": async ({ next }) => {
    while (!(await next()).done);
  },
};
for (const [name, read] of Object.entries(STREAMS)) {
  OTHERS[name] = read;
  for (const wrap of [passOn, delegate, filterSlowly, startLater]) {
    OTHERS[`${name} of ${wrap.name}`] = (source) => read(wrap(source));
  }
}

/** A loop that starts in a callback. */
const within =
  (start: (callback: () => void) => unknown): Reader =>
  (source) =>
    new Promise((resolve) => start(() => resolve(loop(source))));

const LOOPS: Record<string, Reader> = {
  plain: loop,
  generators: (source) => loop(delegate(filterSlowly(startLater(source)))),
  "yield*": (source) => loop(delegate(source)),
  "optimized generators": async (source) => {
    for (let count = 0; count < 3_000; count++) await loop(passOn(counting().source));
    await loop(passOn(source));
  },
  "a pipeline's last stage": (source) => pipeline(source, passOn, loop),
  data: within((start) => Readable.from([1]).on("data", start)),
  end: within((start) => Readable.from([1]).on("end", start).resume()),
  readable: within((start) => Readable.from([1]).once("readable", start)),
  readline: within((start) => createInterface(Readable.from(["a\n"])).on("line", start)),
  write: within((start) => void pipeline(["a"], new Writable({ write: start }))),
  "web write": (source) =>
    ReadableStream.from([1]).pipeTo(new WritableStream({ write: () => loop(source) })),
  map: (source) =>
    Readable.from([1])
      .map(() => loop(source))
      .toArray(),
  http: async (source) => {
    const server = createServer(async (_, response) => {
      for await (const _ of source);
      response.end();
    }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const { port } = server.address() as AddressInfo;
    const [response] = await once(get({ host: "127.0.0.1", port, agent: false }), "response");
    response.resume();
    server.close();
  },
};

const misjudged: string[] = [];
async function judge(setting: string): Promise<void> {
  for (const [name, read] of Object.entries({ ...OTHERS, ...LOOPS })) {
    const seen = counting();
    await read(seen.source);
    if (seen.finishedCount !== (name in LOOPS ? 4 : 0)) misjudged.push(`${name}${setting}`);
  }
}

const topLevel = counting();
for await (const _ of topLevel.source);
if (topLevel.finishedCount !== 4) misjudged.push("top level");
await judge("");
Error.stackTraceLimit = 0;
Error.prepareStackTrace = () => "custom";
await judge(", with custom stacks");
if (Error.stackTraceLimit !== 0 || Error.prepareStackTrace(new Error(), []) !== "custom") {
  misjudged.push("the settings of Error were changed");
}
console.log(JSON.stringify(misjudged));
