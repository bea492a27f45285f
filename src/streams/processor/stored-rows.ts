/** Applies a step's codecs to rows of its changelog, without running the step. */
import { afterNumbers, type Binary, LAYOUT_ROW } from "../core/rows.ts";
import type { RowCheck } from "../lineage.ts";
import { unreadableState } from "./failures.ts";
import { binaryOf, TopicFormat } from "./formats.ts";
import { isSource, reachable, type StatefulStep, streamInputsOf } from "./graph.ts";
import { internalCodec } from "./internal-codec.ts";
import type { Naming } from "./naming.ts";

const TIMESTAMP_BYTES = 8;

/** What the application's codecs wrote in a row. */
interface Content {
  readonly id: Binary;
  readonly data: Binary;
  readonly isRight?: boolean;
}

/** Undefined for an index, a fact about the store, or a row without a value. Each operator describes its rows. */
function contentOf({ store }: StatefulStep, key: Binary, data: Binary): Content | undefined {
  const { findWindows, isQueryable, layout, otherValue } = store;
  if (findWindows === undefined && otherValue === undefined) {
    if (key[0] !== "k") return undefined;
    if (isQueryable) return { id: key.slice(1), data };
    // The row of a `process` has a mark before its state, or only a timer.
    return data === "" ? undefined : { id: key.slice(1), data: data.slice(1) };
  }
  if (key[0] !== "t") return undefined;
  if (findWindows) return { id: afterNumbers(key, layout === "sessions" ? 2 : 1), data };
  const side = afterNumbers(key, 2);
  const isReported = data[0] === "r";
  return isReported
    ? undefined
    : { id: side.slice(1), data: data.slice(1), isRight: side[0] === "r" };
}

export function rowCheckOf(step: StatefulStep, naming: Naming): RowCheck {
  const { layout, name, otherValue } = step.store;
  const { value } = naming.storeFormats(step);
  const right =
    otherValue &&
    new TopicFormat(internalCodec(otherValue), `${naming.changelog(step.store)}-other`);
  // After a merge, a key may come from any of several topics.
  const [leftKeys, rightKeys] = (right ? step.inputs : [step]).map((last) =>
    reachable([last], streamInputsOf)
      .filter(isSource)
      .map(({ source }) => naming.topicFormats(source).key),
  );
  const read = async (formats: readonly TopicFormat[], data: Binary, part: string, id: Binary) => {
    try {
      await Promise.any(formats.map(async (format) => format.decode(data)));
    } catch (thrown) {
      throw unreadableState(name, part, id, (thrown as AggregateError).errors[0]);
    }
  };
  return async (entries) => {
    const rows = new Map(
      entries.map((each) => [binaryOf(each.key), binaryOf(each.value.subarray(TIMESTAMP_BYTES))]),
    );
    // The task has a better error for a store of another kind.
    if ((rows.get(LAYOUT_ROW) ?? layout) !== layout) return;
    for (const [key, stored] of rows) {
      const content = contentOf(step, key, stored);
      if (content === undefined) continue;
      const { data, id, isRight } = content;
      await read(isRight ? rightKeys! : leftKeys!, id, "stored key", id);
      await read([isRight ? right! : value], data, "state of the key", id);
    }
  };
}
