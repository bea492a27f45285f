/** What `ottla produce` checks before it writes. */
import { stat } from "node:fs/promises";
import { toOttlaError } from "../../core/model/errors.ts";
import { type ClusterOptions, withAdmin } from "../common.ts";
import {
  type InputOptions,
  inputError,
  openInput,
  placeOf,
  type RecordReader,
  STANDARD_INPUT,
} from "./produce-input.ts";
import { recordLines } from "./record-json.ts";

/** Infinity if the topic does not exist. The first send then creates it, or reports that. */
export async function partitionsCountOf(topic: string, options: ClusterOptions): Promise<number> {
  try {
    const [found] = await withAdmin(options, (admin) => admin.describeTopics([topic]));
    return found?.partitions.length ?? Number.POSITIVE_INFINITY;
  } catch (thrown) {
    if (toOttlaError(thrown).code !== "UNKNOWN_TOPIC_OR_PARTITION") throw thrown;
    return Number.POSITIVE_INFINITY;
  }
}

/** Parses the files that can be read twice. Returns the highest partition in them, and its first place. */
export async function surveyFiles(
  files: readonly string[],
  reader: RecordReader,
  input: InputOptions["input"],
  onInvalid: (reason: string) => void,
): Promise<{ readonly partition: number; readonly place: string }> {
  let highest = { partition: 0, place: "" };
  for (const file of files) {
    if (file === STANDARD_INPUT || !(await stat(file)).isFile()) continue;
    let line = 1;
    const place = (): string => placeOf(file, input === "whole" ? undefined : line);
    try {
      for await (const pieces of reader.split(await openInput(file))) {
        for (const piece of pieces) {
          for (const one of input === "json" ? recordLines(piece) : [piece]) {
            const parsed = reader.parse(one);
            const partition = parsed.type === "record" ? (parsed.record.partition ?? 0) : 0;
            if (partition > highest.partition) highest = { partition, place: place() };
            if (parsed.type === "invalid") onInvalid(`${place()}: ${parsed.reason}`);
          }
          line++;
        }
      }
    } catch (thrown) {
      throw inputError(thrown, place());
    }
  }
  return highest;
}
