/**
 * Each stateful step as a function of all records of one key. `delayMs` is how far the step's time
 * trails the position. It only places due results in the order, and no record is ever dropped for it.
 */
import { add, mix, onRecord, onTimer, type Reaction, type Step, type Value } from "./case.ts";
import { byPosition, type Event } from "./order.ts";

const latestOf = (events: readonly Event[]): number => Math.max(...events.map(({ atMs }) => atMs));

function due({ name }: Step, event: Event, position: number): Event {
  return { ...event, position, topic: null, source: undefined, lane: `${name} ${event.key}` };
}

export function aggregate(step: Step, events: readonly Event[]): Event[] {
  let [total, atMs] = [0, -Infinity];
  return events.map((event) => {
    total = step.kind === "count" ? total + 1 : add(step, total, event.value);
    atMs = Math.max(atMs, event.atMs);
    return { ...event, value: total, atMs };
  });
}

export function windows(step: Step, events: readonly Event[], delayMs: number): Event[] {
  const { spanMs = 0, advanceMs = spanMs, graceMs = 0 } = step;
  const startsOf = ({ atMs }: Event): number[] => {
    const starts: number[] = [];
    for (let start = atMs - (atMs % advanceMs); start + spanMs > atMs; start -= advanceMs)
      starts.unshift(start);
    return starts;
  };
  const latest = new Map<number, { readonly total: number; readonly result: Event }>();
  const updates = events.flatMap((event) =>
    startsOf(event).map((start) => {
      const before = latest.get(start);
      const total = add(step, before?.total ?? 0, event.value);
      const atMs = latestOf([event, before?.result ?? event]);
      const result = { ...event, value: mix(start, start + spanMs, total), atMs };
      latest.set(start, { total, result });
      return result;
    }),
  );
  if (!step.isFinal) return updates;
  return [...latest].map(([start, { result }]) =>
    due(step, result, start + spanMs + graceMs + delayMs),
  );
}

type Session = Readonly<Record<"fromMs" | "toMs" | "total", number>>;

export function sessions(step: Step, events: readonly Event[], delayMs: number): Event[] {
  const { spanMs = 0, graceMs = 0 } = step;
  const resultOf = (cause: Event, { fromMs, toMs }: Session, total: Value): Event => ({
    ...cause,
    value: mix(fromMs, toMs, total),
    atMs: toMs,
  });
  let all: (Session & { readonly first: Event })[] = [];
  const updates = events.flatMap((event) => {
    const { atMs, value } = event;
    const near = all.filter(({ fromMs, toMs }) => fromMs - spanMs <= atMs && atMs <= toMs + spanMs);
    const first = near[0] !== undefined && near[0].fromMs <= atMs ? near[0].first : event;
    const total = near.reduce((sum, old) => add(step, sum, old.total), add(step, 0, value));
    const session = {
      first,
      fromMs: first.atMs,
      toMs: Math.max(atMs, near.at(-1)?.toMs ?? atMs),
      total,
    };
    all = [...all.filter((old) => !near.includes(old)), session].sort(
      (one, other) => one.fromMs - other.fromMs,
    );
    // As in Kafka Streams, only a session of a single instant is updated without being replaced.
    const replaced = session.fromMs === session.toMs ? [] : near;
    return [...replaced.map((old) => resultOf(event, old, null)), resultOf(event, session, total)];
  });
  if (!step.isFinal) return updates;
  return all.map((session) =>
    due(
      step,
      resultOf(session.first, session, session.total),
      session.toMs + spanMs + graceMs + 1 + delayMs,
    ),
  );
}

export function process(step: Step, events: readonly Event[], delayMs: number): Event[] {
  const results: Event[] = [];
  let state: Value = null;
  let timer: Event | undefined;
  const apply = (cause: Event, reaction: Reaction): void => {
    state = reaction.state;
    results.push(...reaction.emit.map((value) => ({ ...cause, value })));
    if (reaction.timerInMs === null) timer = undefined;
    if (typeof reaction.timerInMs !== "number") return;
    const atMs = cause.atMs + reaction.timerInMs;
    timer =
      atMs + delayMs > cause.position
        ? due(step, { ...cause, atMs }, atMs + delayMs)
        : { ...cause, atMs };
  };
  for (const event of events) {
    while (timer !== undefined && (timer.position <= event.position || timer.atMs <= event.atMs)) {
      apply(
        timer.position <= event.position ? timer : { ...event, atMs: timer.atMs },
        onTimer(step, state),
      );
    }
    apply(event, onRecord(step, state, event.value));
  }
  while (timer !== undefined) apply(timer, onTimer(step, state));
  return results;
}

export function streamJoin(
  step: Step,
  lefts: readonly Event[],
  rights: readonly Event[],
  delayMs: number,
): Event[] {
  const { spanMs = 0, graceMs = 0 } = step;
  const results = lefts.flatMap((left) => {
    const partners = rights.filter(
      ({ key, atMs }) => key === left.key && Math.abs(atMs - left.atMs) <= spanMs,
    );
    if (partners.length === 0 && step.isLeft) {
      return [
        due(
          step,
          { ...left, value: mix(left.value, null) },
          left.atMs + spanMs + graceMs + 1 + delayMs,
        ),
      ];
    }
    return partners.map((right) => ({
      ...(byPosition(left, right) > 0 ? left : right),
      value: mix(left.value, right.value),
      atMs: latestOf([left, right]),
    }));
  });
  return results.map((result, at) => ({ ...result, lane: `${step.name} ${result.key} ${at}` }));
}

export function joined({ isLeft }: Step, left: Value = null, right: Value = null): Value {
  return left === null || (right === null && !isLeft) ? null : mix(left, right);
}

/** `updates` has those of both tables. */
export function tablesJoin(
  step: Step,
  updates: readonly Event[],
  isLeftSide: (update: Event) => boolean,
): Event[] {
  return updates.flatMap((update, at) => {
    const isOwn = isLeftSide(update);
    const before = updates.slice(0, at);
    const own = before.findLast((each) => isLeftSide(each) === isOwn);
    const last = before.findLast((each) => isLeftSide(each) !== isOwn);
    const other = last?.value === null ? undefined : last;
    const valueWith = (row?: Event): Value =>
      isOwn ? joined(step, row?.value, other?.value) : joined(step, other?.value, row?.value);
    if (other === undefined && valueWith(update) === null && valueWith(own) === null) return [];
    return [{ ...update, value: valueWith(update), atMs: latestOf([update, other ?? update]) }];
  });
}
