import { expect, test } from "vitest";
import {
  decodeSharesDown,
  decodeSharesUp,
  encodeSharesDown,
  encodeSharesUp,
} from "../../../../src/adapters/peers/share-frames.ts";
import {
  NO_SHARE_STATE,
  type SharePartitionState,
} from "../../../../src/core/model/share-state.ts";
import type { SharesDown, SharesUp } from "../../../../src/core/replica/share-messages.ts";

const state: SharePartitionState = {
  startOffset: 0,
  lockingBrokerEpoch: 0,
  receipts: [2 ** 53 - 1],
  ranges: [
    {
      firstOffset: 0,
      lastOffset: 0,
      state: "available",
      deliveryCount: 0,
      suspicion: 2,
      lock: { owner: "a", isStarted: true },
    },
    { firstOffset: 0, lastOffset: 0, state: "available", deliveryCount: 0 },
    {
      firstOffset: 0,
      lastOffset: 0,
      state: "available",
      deliveryCount: 1,
      delay: { dueAtMs: 2 ** 41, lengthMs: 2 ** 31 - 1 },
    },
    { firstOffset: 1, lastOffset: 2 ** 40, state: "archiving", deliveryCount: 5, reason: "" },
  ],
};

test("reads, writes and dead letters keep their kind and their fields", () => {
  const read = { groupId: "g", topicId: "t", partition: 0, leaderEpoch: 0, sequence: 2 ** 40 };
  const calls = [
    read,
    { ...read, awaitsHandover: true },
    { ...read, stateEpoch: 2 ** 41, state },
    { ...read, stateEpoch: 0, state: { startOffset: 0, ranges: [] } },
    { topic: "dlq", partition: 3, batch: Uint8Array.of(1, 2) },
  ];
  const up: SharesUp = { calls: calls.map((call, id) => ({ id, call })) };
  expect(decodeSharesUp(encodeSharesUp(up))).toEqual(up);
});

test("answers keep their state and their error", () => {
  const error = { code: "FENCED_STATE_EPOCH", message: "reset" } as const;
  const down: SharesDown = {
    answers: [
      { id: 0, result: { error: undefined, stateEpoch: 2 ** 41, state } },
      { id: 1, result: { error, stateEpoch: -1, state: NO_SHARE_STATE } },
    ],
  };
  expect(decodeSharesDown(encodeSharesDown(down))).toEqual(down);
});
