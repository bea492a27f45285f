/** Entry point of the worker thread that `threaded-zstd.ts` starts. */
import { type MessagePort, parentPort } from "node:worker_threads";
import { OttlaError } from "../../core/model/errors.ts";
import { zstdFrames } from "./frame-sizes.ts";
import { wasmZstd } from "./zstd-wasm.ts";

export type ZstdCall = { readonly bytes: Uint8Array } & (
  | { readonly level: number }
  | { readonly maxBytes: number }
);

export type ZstdAnswer =
  | { readonly bytes: Uint8Array }
  | { readonly failure: string; readonly isTooLarge: boolean };

async function answer(call: ZstdCall): Promise<ZstdAnswer> {
  try {
    if ("level" in call) return { bytes: await wasmZstd.compress(call.bytes, call.level) };
    const frames = zstdFrames(call.bytes, call.maxBytes);
    return { bytes: await wasmZstd.decompress(frames, call.maxBytes) };
  } catch (thrown) {
    const isTooLarge = thrown instanceof OttlaError && thrown.code === "LIMIT_EXCEEDED";
    return { failure: thrown instanceof Error ? thrown.message : String(thrown), isTooLarge };
  }
}

const port = parentPort as MessagePort;
port.on("message", (call: ZstdCall) => {
  void answer(call).then((result) => port.postMessage(result));
});
