import { expect, it } from "vitest";
import { PinoLogger } from "../../../src/adapters/logging/pino-logger.ts";

it("keeps a field named message apart from the line's own message", () => {
  const lines: string[] = [];
  const logger = PinoLogger.create({ destination: { write: (line) => lines.push(line) } });
  logger.warn("an upload failed", { message: "access denied" });
  expect(JSON.parse(lines[0]!)).toMatchObject({
    message: "an upload failed",
    detail: "access denied",
  });
});
