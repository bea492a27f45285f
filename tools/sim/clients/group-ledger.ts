/**
 * What each group has been handed out, all members together: O5, a group commits nothing that no
 * member of it was given, whoever dies and whoever takes over; so nothing is skipped. Only of topics
 * whose logs keep every record. Source: KIP-62; at-least-once delivery.
 *
 * G9: in one generation one member is given the records of a partition. Over generations nothing is
 * said: a program that stood still goes on with what it had, and only its commits can be refused.
 */
import type { Offset } from "../../../src/core/model/ids.ts";
import type { Invariant, RunContext } from "../observers/run-context.ts";
import { TRANSFORM_GROUP } from "./transactions/transaction-plan.ts";

interface Receiver {
  readonly generationId: number;
  /** A static member's instance id: its next process takes its place within the generation. */
  readonly member: string;
}

/** Passes over the markers and aborted records at an offset, which no member is given. */
type NextReadable = (place: { topic: string; partition: number }, offset: Offset) => Offset;

/** From the log's beginning on: how far everything was handed out, and what lies beyond. */
class Coverage {
  #end: Offset = 0;
  readonly #beyond = new Map<Offset, Offset>();

  get end(): Offset {
    return this.#end;
  }

  add(from: Offset, to: Offset): void {
    if (to <= this.#end) return;
    if (from > this.#end) {
      this.#beyond.set(from, Math.max(to, this.#beyond.get(from) ?? 0));
      return;
    }
    this.#end = to;
    for (let grown = true; grown;) {
      grown = false;
      for (const [start, end] of this.#beyond) {
        if (start > this.#end) continue;
        this.#beyond.delete(start);
        grown = grown || end > this.#end;
        this.#end = Math.max(this.#end, end);
      }
    }
  }
}

export class GroupLedger implements Invariant {
  readonly #context: Pick<RunContext, "fail">;
  /** Topics that keep every record. */
  readonly #whole: ReadonlySet<string>;
  readonly #covered = new Map<string, Coverage>();
  /** By group, partition and generation. */
  readonly #receivers = new Map<string, string>();

  readonly #nextReadable: NextReadable;

  constructor(
    context: Pick<RunContext, "fail">,
    wholeTopics: readonly string[],
    nextReadable: NextReadable = (_, offset) => offset,
  ) {
    this.#nextReadable = nextReadable;
    this.#context = context;
    this.#whole = new Set(wholeTopics);
  }

  isWhole(topic: string): boolean {
    return this.#whole.has(topic);
  }

  /** Records `from` to before `to` were given to a member's program. */
  delivered(
    groupId: string,
    place: { topic: string; partition: number },
    from: Offset,
    to: Offset,
  ) {
    if (this.#whole.has(place.topic)) this.#coverage(groupId, place).add(from, to);
  }

  /** Records were given to a member that is in a generation. */
  received(
    groupId: string,
    { partition, topic }: { readonly topic: string; readonly partition: number },
    { generationId, member }: Receiver,
  ): void {
    const id = `${groupId} ${topic}-${partition} ${generationId}`;
    const known = this.#receivers.get(id);
    if (known === undefined) this.#receivers.set(id, member);
    else if (known !== member) {
      this.#context.fail(
        "G9 one member is given a partition's records",
        `${member} of ${groupId} was given records of ${topic}-${partition} in generation ${generationId}, as ${known} was`,
      );
    }
  }

  /** How far the group has been given everything. */
  end(groupId: string, place: { readonly topic: string; readonly partition: number }): Offset {
    const coverage = this.#coverage(groupId, place);
    for (let end = -1; end !== coverage.end;) {
      end = coverage.end;
      coverage.add(end, this.#nextReadable(place, end));
    }
    return coverage.end;
  }

  onGroupAnswer({ name, request, result }: Parameters<NonNullable<Invariant["onGroupAnswer"]>>[0]) {
    if (name !== "commit" || result.error !== undefined || request.generationId < 0) return;
    // The history checks what transformers commit.
    if (request.groupId === TRANSFORM_GROUP) return;
    for (const one of request.offsets) {
      if (!this.#whole.has(one.topic)) continue;
      const end = this.end(request.groupId, one);
      if (one.offset <= end) continue;
      this.#context.fail(
        "O5 a group skips nothing",
        `${request.memberId} of ${request.groupId} commits ${one.offset} of ${one.topic}-${one.partition}, its members were given everything below ${end}`,
      );
    }
  }

  #coverage(groupId: string, place: { topic: string; partition: number }): Coverage {
    const id = `${groupId} ${place.topic}-${place.partition}`;
    const known = this.#covered.get(id) ?? new Coverage();
    this.#covered.set(id, known);
    return known;
  }
}
