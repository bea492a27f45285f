/** What the three formats share while they build a template. */

/** A schema's text by the name under which another schema refers to it. */
export type Referenced = ReadonlyMap<string, string>;

/** Types that share other types can describe a value of exponential size. */
const MAX_PARTS = 2000;

export class Walk {
  readonly #open = new Set<unknown>();
  #parts = 0;

  /** Builds the value of a type. Undefined if the type contains itself, or the template is full. */
  into(type: unknown, build: () => unknown): unknown {
    if (this.#open.has(type) || ++this.#parts > MAX_PARTS) return undefined;
    this.#open.add(type);
    const value = build();
    this.#open.delete(type);
    return value;
  }
}

export const listOf = (item: unknown): unknown[] => (item === undefined ? [] : [item]);

export const NIL_UUID = "00000000-0000-0000-0000-000000000000";
