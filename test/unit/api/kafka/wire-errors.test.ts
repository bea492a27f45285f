import { expect, test } from "vitest";
import { errorNumber } from "../../../../src/api/kafka/wire-errors.ts";
import { ERRORS } from "../../../../src/core/model/errors.ts";

test.each(["DISK_FULL", "DIRECTORY_LOCKED", "DIRECTORY_DAMAGED"] as const)(
  "a Kafka client gets %s as KAFKA_STORAGE_ERROR, which it retries",
  (code) => expect(errorNumber({ code })).toBe(ERRORS.KAFKA_STORAGE_ERROR.kafka),
);

test("a Kafka client gets a refusal at one of Ottla's limits as POLICY_VIOLATION", () => {
  expect(errorNumber("LIMIT_EXCEEDED")).toBe(ERRORS.POLICY_VIOLATION.kafka);
});
