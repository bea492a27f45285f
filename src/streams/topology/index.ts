/** The part of `ottla/streams` that needs no broker. */
export { type Codec, type Codecs, codecs, type Topic, topic } from "../codecs.ts";
export type { KeptReason } from "../core/kept-records.ts";
export type { RecordInfo, Windowed } from "../core/operator.ts";
export type { ProcessContext, ProcessResult } from "../core/operators/process.ts";
export type { AwaitedInput, TimeRange } from "../plan.ts";
export type { AsyncInfo } from "../processor/map-async.ts";
export {
  TestDriver,
  type TestDriverOptions,
  type TestInput,
  type TestKept,
  type TestOutput,
} from "../test-driver.ts";
export { Topology } from "./topology.ts";
export type * from "./types.ts";
