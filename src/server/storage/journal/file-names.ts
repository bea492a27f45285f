/** A journal file is named `<number>-<generation>`, or `<number>` if its generation is 0. */
import { segmentBase, segmentName } from "../segments/keys.ts";

export interface FileName {
  /** Files are written in this order. */
  readonly number: number;
  /** See frames.ts. */
  readonly generation: number;
}

export function fileName({ number, generation }: FileName): string {
  return generation === 0 ? segmentName(number) : `${segmentName(number)}-${generation}`;
}

/** Takes a name or a path. Undefined if it is not a journal file's. */
export function parseFileName(path: string): FileName | undefined {
  const [, digits = "", generation = 0] = /(?:^|\/)(\d+)(?:-(\d{1,10}))?$/.exec(path) ?? [];
  const number = segmentBase(digits);
  return number === undefined ? undefined : { number, generation: Number(generation) };
}
