import { expect, test, vi } from "vitest";
import "../../../src/client/index.ts";
import { confirmedTime } from "../../../src/client/admin/cluster-time.ts";
import { CheckedClock } from "../../../src/streams/runtime/checked-clock.ts";
import { Clients } from "../../../src/streams/runtime/clients.ts";

const nowMs = Date.UTC(2026, 0, 2);

test.each([-86_400_000, 86_400_000])(
  "a client's clock that is off by %d ms confirms nothing",
  (offMs) => {
    expect(confirmedTime({ nowMs }, nowMs + offMs)).toBe(nowMs);
    const unconfirmed = { nowMs, isTimeUnconfirmed: true };
    expect(confirmedTime(unconfirmed, nowMs + 1_000)).toBe(nowMs);
    expect(() => confirmedTime(unconfirmed, nowMs + offMs)).toThrow(
      "the broker's clock shows 2026-01-02",
    );
  },
);

test("a streams application keeps its reading while no broker answers", async () => {
  const clusterTime = vi.fn().mockResolvedValueOnce(nowMs).mockRejectedValue(new Error("down"));
  let monotonicMs = 0;
  const clock = new CheckedClock({ monotonicMs: () => monotonicMs, wallMs: () => 5 }, {
    clusterTime,
  } as never);
  await clock.prepare(new AbortController().signal);
  monotonicMs = 10_000;
  clock.wallMs();
  await vi.waitFor(() => expect(clusterTime).toHaveBeenCalledTimes(2));
  expect(clock.wallMs()).toBe(nowMs + 10_000);
});

test("a streams application warns and waits until the broker's clock is confirmed", async () => {
  const clients = new Clients({ bootstrapServers: "127.0.0.1:1" });
  const { signal } = new AbortController();
  const alert = vi.spyOn(clients, "alert").mockReturnValue();
  vi.spyOn(clients.admin, "describeTopics").mockResolvedValue([]);
  await clients.find("in", signal);
  const ask = async () =>
    confirmedTime({ nowMs, isTimeUnconfirmed: alert.mock.calls.length === 0 }, 0);
  expect(await clients.retrying(signal, ask)).toBe(nowMs);
  await clients.close();
});
