/** The connection events for a wait for a connection that runs out. */
import { expect, test } from "vitest";
import { Contacts } from "../../../src/client/cluster/contacts.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";

test.each([
  ["was silent", false, ["connected", "disconnected"]],
  ["has answered a call meanwhile", true, ["connected"]],
])("a failed wait for the connection to a broker that %s", async (_, answers, expected) => {
  const states: string[] = [];
  const clock = { monotonicMs: () => 0, wallMs: () => 0 };
  const observer = { emit: (_name, { state }) => states.push(state) };
  let giveUp = (_error: Error) => undefined;
  const connection = new Contacts(clock, observer).watch("broker:9192", {
    call: async () => ({}),
    ready: () =>
      new Promise((_resolve, reject) => {
        giveUp = reject;
      }),
  });
  await connection.call("Metadata", {}, {});

  const ready = connection.ready(2_000);
  if (answers) await connection.call("Metadata", {}, {});
  giveUp(new OttlaError("NETWORK_EXCEPTION", "broker:9192 does not accept connections"));
  await expect(ready).rejects.toThrow("does not accept connections");
  expect(states).toEqual(expected);
});
