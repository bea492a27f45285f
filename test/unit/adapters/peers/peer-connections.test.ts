import type { Client } from "@grpc/grpc-js";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { PeerConnections } from "../../../../src/adapters/peers/peer-connections.ts";

const PEER = { host: "127.0.0.1", port: 1 };
const HOUR_MS = 3_600_000;
const connect = () => ({ close: vi.fn() }) as unknown as Client;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

test("a connection is closed and forgotten once it is idle", () => {
  const connections = new PeerConnections(connect);
  const first = connections.acquire(PEER, "brokers");
  vi.advanceTimersByTime(HOUR_MS);
  first.release();
  expect(first.client.close).not.toHaveBeenCalled();
  vi.advanceTimersByTime(HOUR_MS);
  expect(first.client.close).toHaveBeenCalledOnce();
  expect(connections.acquire(PEER, "brokers")).not.toBe(first);
});

test("a connection gets a successor before its stream ids run out, and its streams go on", () => {
  const connections = new PeerConnections(connect, 2);
  const first = connections.acquire(PEER, "clients");
  first.release();
  expect(connections.acquire(PEER, "clients")).toBe(first);
  expect(connections.acquire(PEER, "clients")).not.toBe(first);
  vi.advanceTimersByTime(HOUR_MS);
  expect(first.client.close).not.toHaveBeenCalled();
});
