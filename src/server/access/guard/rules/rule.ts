/** The form of a rule, and the steps that rules share. */

import type { ControllerRequests, ItemError } from "../../../../core/metadata/commands.ts";
import { toOttlaError } from "../../../../core/model/errors.ts";
import type { Caller } from "../../../operations/caller.ts";
import type { NoteObstacle } from "../../../queues/monitor/worker-obstacles.ts";
import type { ListenerApi } from "../../broker-api.ts";
import type { Audit, ChangedValues } from "../audit.ts";
import type { Rights } from "../rights.ts";

export type Operations = Omit<ListenerApi, "brokerId" | "health">;

export interface Call {
  /** The broker without any checks. */
  readonly broker: ListenerApi;
  readonly caller: Caller;
  readonly rights: Rights;
  readonly audit: Audit;
  /** `auto.create.topics.enable` */
  readonly autoCreatesTopics: boolean;
  readonly noteObstacle?: NoteObstacle | undefined;
}

/** A rule checks the caller's rights, and passes what is allowed to the broker. */
export type Rules = {
  readonly [Name in keyof Operations]: (
    call: Call,
    ...args: Parameters<Operations[Name]>
  ) => ReturnType<Operations[Name]>;
};

export type AdminRule<Name extends keyof ControllerRequests> = (
  call: Call,
  request: ControllerRequests[Name]["request"],
  send: (
    request: ControllerRequests[Name]["request"],
  ) => Promise<ControllerRequests[Name]["reply"]>,
) => Promise<ControllerRequests[Name]["reply"]>;

export interface Screened<Item> {
  readonly allowed: readonly Item[];
  /** Puts the results of the allowed items and the refusals into the order of the request. */
  merge<Result>(
    results: readonly Result[],
    refused: (item: Item, error: ItemError) => Result,
  ): readonly Result[];
}

export function screen<Item>(
  items: readonly Item[],
  refusalOf: (item: Item) => ItemError | undefined,
): Screened<Item> {
  const errors = items.map(refusalOf);
  const allowed = items.filter((_, index) => errors[index] === undefined);
  return {
    allowed,
    merge: (results, refused) => {
      if (allowed.length === items.length) return results;
      let next = 0;
      return items.map((item, index) => {
        const error = errors[index];
        return error === undefined
          ? (results[next++] as (typeof results)[number])
          : refused(item, error);
      });
    },
  };
}

/** Runs the allowed items, if there are any, and refuses the others one by one. */
export async function perItem<Item, Result>(
  items: readonly Item[],
  refusalOf: (item: Item) => ItemError | undefined,
  run: (allowed: readonly Item[]) => Promise<readonly Result[]>,
  refused: (item: Item, error: ItemError) => Result,
): Promise<readonly Result[]> {
  const { allowed, merge } = screen(items, refusalOf);
  return merge(allowed.length === 0 && items.length > 0 ? [] : await run(allowed), refused);
}

type Outcome = Pick<ItemError, "code"> | null | undefined;

export interface Change<Result> {
  readonly request: string;
  /** One for each item of the request. */
  readonly resources: readonly string[];
  /** One for each resource. */
  readonly values?: readonly ChangedValues[];
  /** The error of each item. Default: the change succeeds unless it rejects. */
  readonly errors?: (result: Result) => readonly Outcome[];
  readonly validateOnly?: boolean;
}

/** Writes one audit line for the items of a change that succeeded, and one for each error code. */
export async function audited<Result>(
  { audit, caller }: Pick<Call, "audit" | "caller">,
  { errors, request, resources, validateOnly, values }: Change<NoInfer<Result>>,
  change: Promise<Result>,
): Promise<Result> {
  if (validateOnly === true) return await change;
  const record = (outcomeOf: (index: number) => Outcome): void => {
    const byCode = new Map<string | undefined, number[]>();
    for (const index of resources.keys()) {
      const code = outcomeOf(index)?.code;
      const some = byCode.get(code) ?? [];
      byCode.set(code, some);
      some.push(index);
    }
    for (const [error, some] of byCode) {
      const outcome = error === undefined ? "succeeded" : "failed";
      const pick = <Item>(all: readonly Item[]): Item[] => some.map((index) => all[index] as Item);
      const changed = { resources: pick(resources), ...(values && { values: pick(values) }) };
      audit.record(caller, { event: "change", outcome, request, ...changed, error });
    }
  };
  const result = await change.catch((thrown: unknown) => {
    record(() => toOttlaError(thrown));
    throw thrown;
  });
  const outcomes = errors?.(result);
  record((index) => outcomes?.[index]);
  return result;
}

export function errorsOf(results: readonly { readonly error: Outcome }[]): readonly Outcome[] {
  return results.map(({ error }) => error);
}

export function partitionName(one: { readonly topic: string; readonly partition: number }): string {
  return `partition ${one.topic}-${one.partition}`;
}
