/** Linux's `sendfile`, through the optional package koffi. */
import fs from "node:fs";
import type { Socket } from "node:net";
import { promisify } from "node:util";
import type { Logger } from "../../ports/logger.ts";
import { loadPackage } from "../system/load-package.ts";

/** Resolves with the count of bytes that the socket took. That is 0 if it is full, or after any error. */
export type Sendfile = (socket: Socket, file: number, at: number, count: number) => Promise<number>;

interface Koffi {
  load(library: null): {
    func(declaration: string): {
      (...values: unknown[]): number;
      async(...values: unknown[]): void;
    };
  };
}

const F_DUPFD_CLOEXEC = 1030;

/** Warns, and returns undefined, if the system or the installation lacks it. */
export function optionalSendfile(logger: Logger): Sendfile | undefined {
  try {
    return loadSendfile();
  } catch (thrown) {
    logger.warn("socket.sendfile.enable has no effect; the broker reads and checks every batch", {
      reason: String(thrown).split("\n")[0],
      action: "Use Linux, and install Ottla with its optional dependencies.",
    });
    return undefined;
  }
}

function loadSendfile(): Sendfile {
  if (process.platform !== "linux") throw new Error("it needs Linux");
  const libc = loadPackage<Koffi>("koffi").load(null);
  const fcntl = libc.func("int fcntl(int, int, ...)");
  const native = libc.func("long sendfile64(int, int, int64_t *, size_t)");
  // It runs on the thread pool, because a page that is not cached would block the event loop.
  const sendfile: (...values: unknown[]) => Promise<unknown> = promisify(native.async);
  return async (socket, file, at, count) => {
    const fd = (socket as { _handle?: { fd?: number } | null })._handle?.fd ?? -1;
    // If the socket closes meanwhile, its number may go to another client or to a log's file.
    const own = fcntl(fd, F_DUPFD_CLOEXEC, "int", 0);
    if (own < 0) return 0;
    try {
      return Math.max(0, Number(await sendfile(own, file, [at], count)));
    } finally {
      fs.closeSync(own);
    }
  };
}
