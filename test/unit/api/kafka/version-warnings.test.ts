import { expect, it, vi } from "vitest";
import { HANDLERS } from "../../../../src/api/kafka/handlers/all.ts";
import { KafkaRequests } from "../../../../src/api/kafka/requests.ts";

function listener() {
  const [warn, monotonicMs] = [vi.fn(), vi.fn(() => 0)];
  const ports = { logger: { warn }, clock: { monotonicMs } };
  const requests = new KafkaRequests(ports, { handlers: HANDLERS });
  const connection = { listenerName: "PLAINTEXT", stream: { remoteHost: "app", remotePort: 7 } };
  const send = (key: number, version: number, id: string, length = id.length) =>
    requests.serve(
      Uint8Array.of(0, key, 0, version, 0, 0, 0, 1, 0, length, ...Buffer.from(id)),
      connection,
    );
  return { warn, monotonicMs, send };
}

it("names the client of a dropped version, if its id can be read", () => {
  const { send, warn } = listener();
  expect(send(1, 3, "Telegraf")).toEqual({ close: "version 3 of Fetch is not supported" });
  void send(0, 2, "cut short", 99);
  const supportedVersions = expect.stringMatching(/^4 to \d+$/);
  expect(warn.mock.calls.map(([, fields]) => fields)).toMatchObject([
    { clientId: "Telegraf", remoteHost: "app", request: "Fetch", version: 3, supportedVersions },
    { clientId: "", request: "Produce", version: 2 },
  ]);
});

it("does not warn of a client that negotiates its versions", () => {
  const { send, warn } = listener();
  expect(send(18, 99, "newer")).toHaveProperty("chunks");
  expect(warn).not.toHaveBeenCalled();
});

it("warns once a minute for each of at most 100 clients", () => {
  const { monotonicMs, send, warn } = listener();
  for (let at = 0; at < 5; at++) void send(1, 3, "same");
  expect(warn).toHaveBeenCalledTimes(1);
  for (let at = 0; at < 500; at++) void send(1, 3, `client-${at}`);
  expect(warn).toHaveBeenCalledTimes(100);
  monotonicMs.mockReturnValue(60_000);
  void send(1, 3, "same");
  expect(warn).toHaveBeenCalledTimes(101);
});
