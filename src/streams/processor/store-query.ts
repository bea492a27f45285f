/** Reads one key of a store. The answer is JSON with the values still encoded, so it can be forwarded. */
import { invalidArgument } from "../../client/arguments.ts";
import { int64, object, optional } from "../../client/shapes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import type { Windowed } from "../core/operator.ts";
import { type Binary, keyedRow } from "../core/rows.ts";
import type { QueryableStore, StateReader, Subtopology, TimeRange } from "../plan.ts";
import { BufferedRows } from "./buffered-rows.ts";
import { drive } from "./drive.ts";
import { binaryOf, bytesOf } from "./formats.ts";
import type { GraphStore, StatefulStep } from "./graph.ts";
import type { Naming } from "./naming.ts";

type Answer = Binary | null | readonly Windowed<Binary>[];

const READ_ATTEMPTS = 10;
const timeRange = object<TimeRange>({ fromMs: optional(int64), toMs: optional(int64) });

export function queryableStore(
  step: StatefulStep,
  subtopology: Subtopology,
  naming: Naming,
): QueryableStore {
  const { store } = step;
  const formats = naming.storeFormats(step);
  return {
    name: store.name,
    changelogTopic: naming.changelog(store),
    subtopology,
    async encodeKey(key) {
      if (key === null || key === undefined)
        throw invalidArgument("key", key, "a key of the table");
      return bytesOf(await formats.key.encode(key));
    },
    async read(state, key, range) {
      return bytesOf(JSON.stringify(await find(store, state, binaryOf(key), range)));
    },
    async decode(bytes) {
      const answer = JSON.parse(binaryOf(bytes)) as Answer;
      if (answer === null) return undefined;
      if (typeof answer === "string") return formats.value.decode(answer);
      return Promise.all(
        answer.map(async (each) => ({ ...each, value: await formats.value.decode(each.value) })),
      );
    },
  };
}

async function find(
  { name, findWindows }: GraphStore,
  state: StateReader,
  id: Binary,
  range: TimeRange,
): Promise<Answer> {
  const { fromMs = 0, toMs = Infinity } = timeRange(range, "range");
  if (findWindows === undefined) {
    const rows = new BufferedRows(name, state);
    await drive(rows.load([keyedRow(id)]));
    return rows.get(keyedRow(id))?.data ?? null;
  }
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt++) {
    const found = await drive(findWindows(new BufferedRows(name, state), id, { fromMs, toMs }));
    if (found !== undefined) return found;
  }
  throw new OttlaError(
    "REQUEST_TIMED_OUT",
    `the key's sessions in "${name}" changed during every read`,
  );
}
