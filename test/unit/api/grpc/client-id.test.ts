import { expect, it } from "vitest";
import { Producer } from "../../../../src/client/index.ts";
import type { BrokerAccess } from "../../../../src/server/access/caller-api.ts";
import { eventually } from "../../../../tools/support/eventually.ts";
import { fakeBroker, openListener } from "../listener-fixture.ts";

it("passes the SDK's clientId to the broker as the caller's", async () => {
  const broker = fakeBroker();
  const clientIds = new Set<string>();
  const recording: BrokerAccess = Object.create(broker, {
    as: {
      value: (caller: Parameters<BrokerAccess["as"]>[0]) => {
        clientIds.add(caller.clientId);
        return broker.as(caller);
      },
    },
  });
  await using listener = await openListener(recording);
  const producer = new Producer({
    bootstrapServers: `127.0.0.1:${listener.port}`,
    clientId: "café 1",
  });
  const sent = producer.send({ topic: "t", value: "v" }).catch(() => undefined);
  await eventually("a call arrives", () => clientIds.size > 0);
  expect([...clientIds]).toEqual(["café 1"]);
  await producer.close({ timeoutMs: 0 });
  await sent;
});
