/**
 * A chunk of records on its way to the filter's process. One array and one string are far cheaper to copy than an
 * object for each record, and they have only the parts that the filter reads.
 */
import { type FilterText, partsReadBy, textOf, withOnly } from "./filter-reads.ts";
import type { FilterInput } from "./search.ts";

export interface FilterJob {
  readonly expression: string;
  readonly recordsCount: number;
  /** For each record: its partition, offset, timestamp and number of headers, and the lengths of its texts. */
  readonly numbers: Float64Array;
  /** For each record: its key, its value, and the names and values of its headers. */
  readonly texts: string;
}

const NULL_LENGTH = -1;

/** `members` are all that the filter reads of a value, if that is known. */
export function packJob(
  expression: string,
  inputs: readonly FilterInput[],
  members?: readonly string[],
): FilterJob {
  const reads = partsReadBy(expression);
  const numbers: number[] = [];
  let texts = "";
  const add = (given: FilterText): void => {
    const text = textOf(given);
    numbers.push(text === null ? NULL_LENGTH : text.length);
    if (text !== null) texts += text;
  };
  for (const input of inputs) {
    const { headers } = input;
    numbers.push(input.partition, input.offset, input.timestamp, headers.length);
    add(reads.key ? input.key : null);
    add(reads.value ? withOnly(members, textOf(input.value)) : null);
    for (const header of headers) header.forEach(add);
  }
  return { expression, recordsCount: inputs.length, numbers: new Float64Array(numbers), texts };
}

export function mapJob<Result>(job: FilterJob, visit: (input: FilterInput) => Result): Result[] {
  let [index, end] = [0, 0];
  const number = (): number => job.numbers[index++] as number;
  const text = (): string | null => {
    const length = number();
    if (length === NULL_LENGTH) return null;
    end += length;
    return job.texts.slice(end - length, end);
  };
  const results: Result[] = [];
  while (results.length < job.recordsCount) {
    const partition = number();
    const offset = number();
    const timestamp = number();
    const headersCount = number();
    const key = text();
    const value = text();
    const headers: [string, FilterText][] = [];
    while (headers.length < headersCount) headers.push([text() as string, text()]);
    results.push(visit({ partition, offset, timestamp, key, value, headers }));
  }
  return results;
}
