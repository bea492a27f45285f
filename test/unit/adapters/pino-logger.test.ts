import { expect, it } from "vitest";
import { PinoLogger } from "../../../src/adapters/logging/pino-logger.ts";
import { Repeats } from "../../../src/adapters/logging/repeats.ts";

it("keeps a field named message apart from the line's own message", () => {
  const lines: string[] = [];
  const logger = PinoLogger.create({ destination: { write: (line) => lines.push(line) } });
  logger.warn("an upload failed", { message: "access denied" });
  expect(JSON.parse(lines[0]!)).toMatchObject({
    message: "an upload failed",
    detail: "access denied",
  });
});

it("thins out a warning that repeats, and keeps every distinct one", () => {
  const lines: string[] = [];
  const logger = PinoLogger.create({ destination: { write: (line) => lines.push(line) } });
  for (let round = 0; round < 9; round++) {
    for (const partition of [0, 1]) logger.child({ partition }).warn("the disk is full");
    logger.error("a log is damaged", { offset: round });
  }
  const written = lines.map((line) => JSON.parse(line));
  const occurrences = written.filter(({ partition }) => partition === 1).map((l) => l.occurrence);
  expect(occurrences).toEqual([undefined, 2, 4, 8]);
  expect(written).toHaveLength(4 + 4 + 9);
});

it("repeats a lasting warning each hour, and starts again after a quiet minute", () => {
  const repeats = new Repeats();
  const writtenAt: number[] = [];
  for (let second = 1; second <= 12_000; second++)
    if (repeats.count("full", second * 1_000) !== undefined) writtenAt.push(second);
  expect(writtenAt.slice(-4)).toEqual([4_096, 4_096 + 3_600, 8_192, 8_192 + 3_600]);
  expect(repeats.count("full", 12_060_000)).toBe(1);
});
