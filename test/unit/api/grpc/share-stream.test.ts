import { expect, test } from "vitest";
import { keepaliveTimeoutMs } from "../../../../src/api/grpc/server.ts";
import { ottla } from "../../../../src/gen/ottla.js";
import type {
  ShareFetchRequest,
  ShareResult,
} from "../../../../src/server/queues/share/share-api.ts";
import { fakeBroker, openListener, openRaw, statusOfStream, until } from "../listener-fixture.ts";

const EMPTY: ShareResult = {
  error: undefined,
  lockDurationMs: 1,
  deliveryCountLimit: 5,
  partitions: [],
};

async function openStream() {
  const fetches: ShareFetchRequest[] = [];
  const broker = fakeBroker({
    shareFetch: (request) => {
      fetches.push(request);
      return { done: Promise.resolve(EMPTY), finish: () => undefined };
    },
  });
  const call = openRaw((await openListener(broker)).client, "/ottla.v1.Queues/ShareSession");
  const ended = statusOfStream(call);
  const send = (...calls: object[]): void => {
    const request = { groupId: "g", memberId: "m", calls };
    call.resume().write(Buffer.from(ottla.v1.ShareRequest.encode(request).finish()));
  };
  return { call, ended, fetches, send };
}

test("a stream is one session, which forgets unnamed partitions and ends with the stream", async () => {
  const { call, fetches, send } = await openStream();
  const fetchOf = (...indexes: number[]) => ({
    fetch: { partitions: indexes.map((partition) => ({ topicId: "id", partition })) },
  });
  send(fetchOf(0, 1), fetchOf(), fetchOf(1));
  await until(() => fetches.length === 3);
  expect(fetches.map(({ forgotten, sessionEpoch }) => [sessionEpoch, forgotten])).toEqual([
    [0, []],
    [1, []],
    [2, [{ topicId: "id", partition: 0 }]],
  ]);
  expect(fetches[0]?.connection.closed).toBe(false);
  call.cancel();
  await until(() => fetches[0]?.connection.closed === true);
});

test.each([
  [/must be a fetch/, {}],
  [/max_wait_ms/, { fetch: { maxWaitMs: 30_001 } }],
  [/ranges.type/, { acknowledge: { partitions: [{ ranges: [{}] }] } }],
  [/last_offset/, { acknowledge: { partitions: [{ ranges: [{ type: 1, firstOffset: 1 }] }] } }],
])("an invalid call ends the stream with %s", async (details, call) => {
  const { ended, send } = await openStream();
  send(call);
  expect((await ended).details).toMatch(details);
});

test("a connection outlasts a worker that is blocked for the longest lock", () => {
  const properties = new Map([["group.share.max.record.lock.duration.ms", "600000"]]);
  expect(keepaliveTimeoutMs({ requestTimeoutMs: 1, fetchMaxBytes: 1, properties })).toBeGreaterThan(
    600_000,
  );
});
