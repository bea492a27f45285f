import { expect, test } from "vitest";
import { errorNumber } from "../../../src/api/kafka/wire-errors.ts";
import { ERRORS } from "../../../src/model/errors.ts";

test.each(["DISK_FULL", "DIRECTORY_LOCKED", "DIRECTORY_DAMAGED"] as const)(
  "a Kafka client gets %s as KAFKA_STORAGE_ERROR, which it retries",
  (code) => expect(errorNumber({ code })).toBe(ERRORS.KAFKA_STORAGE_ERROR.kafka),
);
