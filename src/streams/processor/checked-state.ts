/** Keeps out of a store what its changelog would refuse, or its codec could not read again. */

import { invalidArgument, isPromiseLike } from "../../client/arguments.ts";
import { type Batch, FAILED } from "../core/batch.ts";
import type { Format, Owner, StateFormat } from "../core/operator.ts";
import type { Binary } from "../core/rows.ts";
import { changedPath } from "../json-values.ts";
import type { ProcessorOptions, RecordLimit } from "../plan.ts";
import { explain, isSetupError, keyName, unreadableState, warnProcess } from "./failures.ts";
import { bytesOf, type TopicFormat } from "./formats.ts";

/** The most that a row adds to its record key and data: prefixes, times and its timestamp. */
const ROW_BYTES = 40;
/** The JSON of two timestamps. */
const LIST_ITEM_BYTES = 36;

const REFUSED = "cannot hold the new state";
const ONE_WAY = "could not read back the new state";

export class CheckedState implements StateFormat {
  readonly #store: string;
  readonly #format: TopicFormat;
  readonly #limit: RecordLimit | undefined;
  readonly #fail: Batch["fail"];
  /** Undefined after the first warning. */
  #alert: ProcessorOptions["alert"];

  constructor(
    store: string,
    format: TopicFormat,
    limit: RecordLimit | undefined,
    fail: Batch["fail"],
    alert: ProcessorOptions["alert"] = warnProcess,
  ) {
    this.#store = store;
    this.#format = format;
    this.#limit = limit;
    this.#fail = fail;
    this.#alert = alert;
  }

  read(data: Binary, owner: Owner): unknown {
    return decode(this.#format, data, (error) => {
      throw unreadableState(this.#store, "state of the key", owner.id!, error);
    });
  }

  write(value: unknown, owner: Owner): unknown {
    let data: Binary | PromiseLike<Binary>;
    try {
      data = this.#format.encode(value);
    } catch (error) {
      return this.#report(owner, REFUSED, error);
    }
    if (typeof data === "string") return this.#verify(value, data, owner);
    return data.then(
      (late) => this.#verify(value, late, owner),
      (error) => this.#report(owner, REFUSED, error),
    );
  }

  admit(data: Binary, owner: Owner): unknown {
    if (this.#surelyFits(data.length, owner)) return data;
    return this.#limit!.check(bytesOf(owner.id + data), ROW_BYTES).then(
      () => data,
      (error) => this.#report(owner, REFUSED, error),
    );
  }

  admitItem(list: readonly unknown[], item: unknown, owner: Owner): unknown {
    if (this.#surelyFits((list.length + 1) * LIST_ITEM_BYTES, owner)) return undefined;
    return this.admit(JSON.stringify([...list, item]), owner);
  }

  #surelyFits(bytes: number, { id }: Owner): boolean {
    return this.#limit === undefined || ROW_BYTES + id!.length + bytes <= this.#limit.safeBytes;
  }

  #verify(written: unknown, data: Binary, owner: Owner): unknown {
    if (this.#format.isPlain) return this.admit(data, owner);
    const judge = (value: unknown): unknown => {
      if (value === FAILED) return FAILED;
      if (value !== null && value !== undefined) {
        this.#compare(written, value, owner);
        return this.admit(data, owner);
      }
      return this.#report(
        owner,
        ONE_WAY,
        invalidArgument("the deserializer's result", value, "a value"),
      );
    };
    const value = decode(this.#format, data, (error) => this.#report(owner, ONE_WAY, error));
    return isPromiseLike(value) ? value.then(judge) : judge(value);
  }

  /** It only warns, because a schema may be meant to trim or round what it stores. */
  #compare(written: unknown, read: unknown, { id }: Owner): void {
    const path = this.#alert && changedPath(written, read);
    if (path === undefined) return;
    const message = `the codec of the store "${this.#store}" drops or changes state${path.slice(0, 200)} of the key ${keyName(id!)} when it reads it back; give the store a schema that lists every field and transforms none`;
    this.#alert?.("OTTLA_STREAMS_CHANGED_STATE", { store: this.#store }, message);
    this.#alert = undefined;
  }

  #report(owner: Owner, problem: string, error: unknown): typeof FAILED {
    if (isSetupError(error)) throw error;
    this.#fail(
      owner,
      explain(`the store "${this.#store}" ${problem} of the key ${keyName(owner.id!)}`, error),
    );
    return FAILED;
  }
}

/** The codec for the keys of stored rows. */
export function storedKeys(store: string, format: Format): Format {
  return {
    encode: (key) => format.encode(key),
    decode: (id) =>
      decode(format, id, (error) => {
        throw unreadableState(store, "stored key", id, error);
      }),
  };
}

/** It returns a promise only if the codec does. */
function decode(format: Format, data: Binary, onError: (error: unknown) => unknown): unknown {
  try {
    const value = format.decode(data);
    return isPromiseLike(value) ? value.then(undefined, onError) : value;
  } catch (error) {
    return onError(error);
  }
}
