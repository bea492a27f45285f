/**
 * `@node-rs/crc32` 1.10.7 is compiled for SSE 4.2 on x86-64, and loading it without that kills the
 * process. Some virtual machines hide it. Version 1.10.8 runs anywhere, but takes four times as long.
 */
import { closeSync, openSync, readSync } from "node:fs";

/** Enough for the first processor. Reading all of them is slow on a large machine. */
const CPU_INFO_BYTES = 4_096;
/** A module with one vector instruction. V8 accepts it from SSE 4.1 on, the closest test without /proc. */
const SIMD_MODULE = "0061736d010000000105016000017b030201000a080106004100fd0f0b";

declare const WebAssembly: { validate(module: Uint8Array): boolean };

export function canRunNativeCrc(arch: string = process.arch, cpuInfo = readCpuInfo()): boolean {
  if (arch !== "x64") return true;
  const flags = /^flags\s*:(.*)/m.exec(cpuInfo)?.[1];
  return (
    flags?.split(" ").includes("sse4_2") ?? WebAssembly.validate(Buffer.from(SIMD_MODULE, "hex"))
  );
}

/** Empty outside Linux. */
function readCpuInfo(): string {
  let fd: number | undefined;
  try {
    fd = openSync("/proc/cpuinfo", "r");
    const bytes = Buffer.alloc(CPU_INFO_BYTES);
    return bytes.toString("latin1", 0, readSync(fd, bytes));
  } catch {
    return "";
  } finally {
    if (fd !== undefined) closeSync(fd);
  }
}
