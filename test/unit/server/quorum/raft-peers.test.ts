import { expect, test, vi } from "vitest";
import type { RaftNode, RaftStreamMessage } from "../../../../src/core/raft/messages.ts";
import type { RaftHello } from "../../../../src/server/quorum/cluster-formation.ts";
import { RaftPeers, type RaftStream } from "../../../../src/server/quorum/raft-peers.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

const SELF = { id: 1, directoryId: "a" };
const PEER = { id: 2, directoryId: "b" };

function hello(node: RaftNode): RaftHello {
  return {
    type: "hello",
    node,
    clusterId: "cluster",
    empty: false,
    formation: [],
    observer: false,
  };
}

test("a piece of a snapshot queues neither behind a full stream nor behind its own copy", () => {
  const { ports } = createMemoryPorts({ auto: false });
  const peers = new RaftPeers(ports, {
    self: SELF,
    voters: [],
    hello: () => hello(SELF),
    onHello: () => undefined,
    onMessage: () => undefined,
    onLost: () => undefined,
  });
  const sent: string[] = [];
  let full = false;
  const stream: RaftStream = {
    send: ({ type }: RaftStreamMessage) => {
      sent.push(type);
      return !full;
    },
    close: () => undefined,
    onMessage: () => undefined,
    onDrain: () => undefined,
    onEnd: () => undefined,
  };
  peers.accept(stream);
  stream.onMessage(hello(PEER));
  sent.length = 0;
  const piece = (offset: number): void => {
    const head = { index: 7, term: 2, voters: [], sizeBytes: 20 };
    const bytes = new Uint8Array(10);
    const envelope = { from: SELF, to: PEER, term: 2 };
    peers.send({ type: "snapshot-request", ...envelope, head, offset, bytes });
  };
  full = true;
  piece(0);
  piece(10);
  expect(sent).toEqual(["snapshot-request"]);
  stream.onDrain();
  full = false;
  piece(10);
  piece(10);
  expect(sent).toEqual(["snapshot-request", "snapshot-request"]);
});

test("a candidate that lags is refused, with a warning only if elections keep failing", () => {
  const { ports } = createMemoryPorts({ auto: false });
  const warn = vi.spyOn(ports.logger, "warn");
  const onMessage = vi.fn();
  const ignore = () => undefined;
  let isLeaderless = false;
  const peers = new RaftPeers(ports, {
    self: SELF,
    voters: [],
    hello: () => hello(SELF),
    isLeaderless: () => isLeaderless,
    onHello: ignore,
    onMessage,
    onLost: ignore,
  });
  const connect = (node: RaftNode, upTo: number): RaftStream => {
    const stream: RaftStream = {
      send: () => true,
      close: ignore,
      onMessage: ignore,
      onDrain: ignore,
      onEnd: ignore,
    };
    peers.accept(stream);
    stream.onMessage({ ...hello(node), committed: { after: 0, upTo, crc: 0 } });
    return stream;
  };
  connect({ id: 3, directoryId: "c" }, 3);
  const candidate = connect(PEER, 1);
  const request = { from: PEER, to: SELF, term: 1, lastIndex: 1, lastTerm: 1, transfer: false };
  candidate.onMessage({ type: "vote-request", preVote: true, ...request });
  expect(warn).not.toHaveBeenCalled();
  isLeaderless = true;
  candidate.onMessage({ type: "vote-request", preVote: true, ...request });
  expect(warn).toHaveBeenCalledOnce();
  expect(onMessage).not.toHaveBeenCalled();
});
