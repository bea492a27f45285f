/** What a task has been told about the writers of one repartition partition, and has yet to read up to. */
import type { Watermark } from "../../core/time/input.ts";

const MAX_MARKS = 64;

/** All records that were written before these watermarks are below `end`. */
export interface Mark {
  readonly end: number;
  /** One for each upstream partition that existed after `end` was reached. */
  readonly watermarks: readonly Watermark[];
}

export class UpstreamMarks {
  /** Records from its end on must wait, because they could overtake those of an added partition. */
  latest: Mark | undefined;
  #marks: Mark[] = [];

  add(mark: Mark): void {
    // A later mark can stand in for an earlier one, at the cost of reading further ahead.
    if (this.#marks.length >= MAX_MARKS) this.#marks = this.#marks.filter((_, at) => at % 2 === 0);
    this.#marks.push(mark);
    this.latest = mark;
  }

  /** The newest watermarks that hold once the records below `offset` are read, if there are new ones. */
  take(offset: number): readonly Watermark[] | undefined {
    const count = this.#marks.findLastIndex(({ end }) => end <= offset) + 1;
    return this.#marks.splice(0, count).at(-1)?.watermarks;
  }
}

/** A writer's commit, with its watermarks by outlet. */
interface WriterNote {
  readonly outlets: ReadonlyMap<number, Watermark>;
}

/**
 * Whether each writer that has committed was, and still is, held back by one that has not. Readers can
 * then use neither its records nor its watermarks. An unchanged note is the same object in both maps.
 */
export function isMinorNews(
  before: ReadonlyMap<number, WriterNote>,
  after: ReadonlyMap<number, WriterNote>,
): boolean {
  const still = [...after].flatMap(([writer, note]) => (before.get(writer) === note ? [note] : []));
  const isHeldBack = (id: number, was: Watermark | undefined, now: Watermark): boolean =>
    still.some(({ outlets }) => {
      const other = outlets.get(id);
      if (other === undefined || was === undefined) return false;
      return other.ownMs <= was.ownMs && other.othersMs <= was.othersMs && other.ownMs < now.ownMs;
    });
  return (
    before.size === after.size &&
    [...after].every(([writer, note]) => {
      const old = before.get(writer);
      if (old === note) return true;
      const outlets = [...note.outlets];
      return (
        outlets.length > 0 &&
        outlets.every(([id, now]) => isHeldBack(id, old?.outlets.get(id), now))
      );
    })
  );
}
