/** The waits between attempts, which `Consumer` and `QueueConsumer` share. */
import { expect, test } from "vitest";
import { backoffMsOf } from "../../../src/client/consumer/backoff.ts";
import { retryOptions } from "../../../src/client/consumer/run-options.ts";

test.each([
  [{}, 20, [24_000, 30_000]],
  [{ backoffMs: 3_600_000 }, 1, [3_600_000, 4_320_000]],
  [{ backoffMs: 3_600_000 }, 3, [11_520_000, 14_400_000]],
  [{ backoffMs: 60_000, maxBackoffMs: 60_000 }, 5, [60_000, 60_000]],
  [{ backoffMs: 2 ** 31 - 1 }, 2, [2 ** 31 - 1, 2 ** 31 - 1]],
  [{ maxBackoffMs: 10 }, 1, [10, 10]],
  [{ backoff: () => 86_400_000 }, 1, [86_400_000, 86_400_000]],
])("%o waits after attempt %i for %j ms", (options, attempts, range) => {
  const extremes = [() => 0, (bound: number) => bound - 1];
  const failure = { attempts, error: undefined };
  expect(extremes.map((below) => backoffMsOf(retryOptions(options), failure, { below }))).toEqual(
    range,
  );
});

test("BullMQ's form of a backoff is refused", () => {
  const options = { attempts: 3, delay: 60_000 };
  expect(() => retryOptions(options)).toThrow(/retry.delay.*backoffMs/);
});
