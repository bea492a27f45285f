/** A topic as a local table, without a topology or a consumer group. */

import { bufferOf } from "../../adapters/system/buffer-of.ts";
import { onAbort } from "../../adapters/system/on-abort.ts";
import { invalidArgument } from "../../client/arguments.ts";
import { closedError } from "../../client/errors.ts";
import { utf8 } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { checkTopic, type Topic } from "../codecs.ts";
import { Clients } from "./clients.ts";
import { checkGlobalTableOptions, type GlobalTableOptions } from "./options.ts";
import { GlobalCopy } from "./state/global-copy.ts";
import { StateDirectory } from "./state/state-directory.ts";

export interface LocalTableStatus {
  /** Whether the table has caught up, so that `get` does not wait. */
  readonly ready: boolean;
  /** The offsets that are known to be left to read. */
  readonly lag: number;
}

/** The latest committed value of each key of a topic. `globalTable` creates it. */
export interface LocalTable<Key, Value> extends AsyncDisposable {
  /**
   * Resolves when the table has every record that was committed before it started. Rejects with the
   * error that stopped the table, such as UNKNOWN_TOPIC_OR_PARTITION or NO_BROKER_REACHABLE.
   */
  ready(): Promise<void>;
  /**
   * Resolves when the table has every record that was committed before this call, so that `get` then
   * sees your own write. After `ready`, it asks the brokers, and waits at most `requestTimeoutMs`.
   */
  catchUp(): Promise<void>;
  /** Returns the key's value without asking a broker. It first waits for `ready`. */
  get(key: Key): Promise<Value | undefined>;
  /** Returns how far the table has got. */
  status(): LocalTableStatus;
  /** Stops following the topic. Idempotent. */
  close(): Promise<void>;
}

/**
 * Keeps a compacted topic as a local table, and follows it until `close`.
 *
 *     await using drivers = globalTable(driversTopic, { bootstrapServers, stateDir: "state" });
 *     await drivers.ready();
 *     const driver = await drivers.get("truck-7");
 */
export function globalTable<Key, Value>(
  topic: Topic<Key, Value>,
  options: GlobalTableOptions,
): LocalTable<Key, Value> {
  checkTopic("topic", topic);
  checkGlobalTableOptions(options);
  const { stateDir } = options;
  const clients = new Clients(options);
  // No applicationId has a "+", so tables and applications can share a stateDir.
  const directory =
    stateDir === undefined ? undefined : new StateDirectory(clients, stateDir, `+${topic.name}`);
  const copy = new GlobalCopy(clients, topic.name, directory);
  const stop = new AbortController();
  const context = { topic: topic.name, headers: [], signal: stop.signal };
  const locked = directory?.lock() ?? Promise.resolve();
  const ended = locked
    .then(() => copy.run(stop.signal))
    .catch(async (err: unknown) => {
      if (!stop.signal.aborted)
        clients.warn({ topic: topic.name, err }, "the global table has stopped");
      await Promise.allSettled([clients.close(), directory?.unlock()]);
    });
  const close = (): Promise<void> => {
    stop.abort();
    return ended;
  };
  const ready = (): Promise<void> => locked.then(() => copy.ready());
  return {
    ready,
    async catchUp() {
      await ready();
      const { requestTimeoutMs } = clients.feed.cluster.options;
      const late = new AbortController();
      const timer = clients.environment.timers.after(requestTimeoutMs, () => late.abort());
      const forget = onAbort(stop.signal, () => late.abort());
      try {
        await copy.catchUp(late.signal);
      } catch (cause) {
        if (stop.signal.aborted) throw closedError("global table");
        if (!late.signal.aborted) throw cause;
        const message = `the table of ${topic.name} did not catch up within requestTimeoutMs (${requestTimeoutMs})`;
        throw new OttlaError("REQUEST_TIMED_OUT", message, { cause });
      } finally {
        timer.cancel();
        forget();
      }
    },
    async get(key) {
      const bytes =
        key === null || key === undefined ? null : await topic.key.serializer(key, context);
      if (bytes === null) throw invalidArgument("key", key, `a key of ${topic.name}`);
      await locked;
      const [value] = await copy.getMany([typeof bytes === "string" ? utf8(bytes) : bytes]);
      return value && ((await topic.value.deserializer(bufferOf(value), context)) ?? undefined);
    },
    status: () => ({ ready: copy.isReady, lag: copy.restorer.remaining }),
    close,
    [Symbol.asyncDispose]: close,
  };
}
