/** The operators that keep no state. */
import { type Batch, type Event, FAILED, interleave } from "../batch.ts";
import { infoOf, type Mapper, type Operator, type Steps } from "../operator.ts";

function immediate(run: (...parameters: Parameters<Operator["run"]>) => void): Operator {
  return {
    *run(batch, inputs): Steps {
      yield run(batch, inputs);
    },
  };
}

function calling<Result>(
  mapper: Mapper<Result>,
  use: (batch: Batch, event: Event, result: Result) => void,
): Operator {
  return {
    *run(batch, [events = []]): Steps {
      for (const event of events) {
        const result = batch.call(event, () => mapper(event.value, infoOf(event)));
        if (result !== FAILED) use(batch, event, result);
        yield;
      }
    },
  };
}

export function filter(predicate: Mapper): Operator {
  return calling(predicate, (batch, event, passes) => {
    if (passes) batch.emit(event, event.value);
  });
}

export function map(mapper: Mapper): Operator {
  return calling(mapper, (batch, event, value) => batch.emit(event, value));
}

export function flatMap(mapper: Mapper<readonly unknown[]>): Operator {
  return calling(mapper, (batch, event, values) => {
    for (const value of values) batch.emit(event, value);
  });
}

/** Only a sink may follow, because the new key has no bytes yet. */
export function selectKey(selector: Mapper): Operator {
  return calling(selector, (batch, event, key) => {
    batch.emit(event, event.value, event.timestamp, { key: key ?? null, id: null });
  });
}

export function merge(): Operator {
  return immediate((batch, inputs) => {
    const events =
      inputs.length === 1 ? inputs[0]! : interleave(inputs, batch.step).map(({ event }) => event);
    for (const event of events) batch.emit(event, event.value);
  });
}

/** A window's operator emits both kinds of result. It wraps the final ones. */
export class Final {
  readonly result: unknown;

  constructor(result: unknown) {
    this.result = result;
  }
}

export function windowResults(kind: "updates" | "final"): Operator {
  return immediate((batch, [events = []]) => {
    for (const event of events) {
      const { value } = event;
      if (value instanceof Final) {
        if (kind === "final") batch.emit(event, value.result);
      } else if (kind === "updates") batch.emit(event, value);
    }
  });
}
