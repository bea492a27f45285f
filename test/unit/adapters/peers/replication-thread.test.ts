/** A follower's stream moves to a thread while it carries bulk data. */
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createServer } from "node:tls";
import { expect, onTestFinished, test } from "vitest";
import { BulkDetector } from "../../../../src/adapters/peers/bulk-detector.ts";
import { GrpcPeerNetwork } from "../../../../src/adapters/peers/grpc-peer-network.ts";
import { systemClock } from "../../../../src/adapters/system/system-clock.ts";
import { systemTimers } from "../../../../src/adapters/system/system-timers.ts";
import { connectPinned } from "../../../../src/adapters/tls/pinned-peer.ts";
import { parseBrokerConfig } from "../../../../src/config/parse-broker-config.ts";
import { STREAM_MOVED } from "../../../../src/core/replica/messages.ts";
import { loadTls } from "../../../../src/main/listener-tls.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";
import { testAuthority, writeCertificate } from "../../../support/certificates.ts";

const LOOPBACK = { host: "127.0.0.1", port: 0 };
const BYTES = randomBytes(1_000_000);
const authority = await testAuthority();

async function broker(id: number, tls: string, clock = systemClock) {
  const directory = mkdtempSync(join(tmpdir(), "ottla-thread-"));
  const files = writeCertificate(directory, "own", await authority.broker(id));
  const ports = {
    ...createMemoryPorts({ auto: false }).ports,
    clock: systemClock,
    timers: systemTimers,
  };
  const network = new GrpcPeerNetwork(ports.logger, ports.meter, clock);
  onTestFinished(() => {
    network.close();
    rmSync(directory, { recursive: true });
  });
  const properties = Object.entries({
    "node.id": String(id),
    "log.dirs": "/d",
    "inter.broker.tls": tls,
    "ssl.certificate.location": files.certFile,
    "ssl.key.location": files.keyFile,
    "ssl.ca.location": files.caFile,
    "ssl.reload.interval.ms": "1000",
  });
  await loadTls(parseBrokerConfig(new Map(properties)), { ...ports, network });
  return { network, directory };
}

/** A follower that asks for one frame after another. Each takes 50 ms of its clock. */
async function movedToThread(tls: string) {
  const state = {
    sizes: [BYTES.length, 7, 20_000, BYTES.length],
    intactCount: 0,
    wrongCount: 0,
    ends: [] as string[],
  };
  const clock = { ...systemClock, monotonicMs: () => 50 * state.intactCount };
  const [leader, follower] = [await broker(1, tls), await broker(2, tls, clock)];
  const listener = await leader.network.listen(LOOPBACK, {
    replication(stream) {
      stream.onMessage = ({ handles: [handle] }) => {
        const partition = {
          handle,
          highWatermark: 0,
          logStartOffset: 0,
          batches: BYTES.subarray(0, handle),
        };
        stream.send({ type: "frame", partitions: [partition] });
      };
    },
  });
  onTestFinished(() => listener.close());
  const open = () => {
    const stream = follower.network.open(listener.address, "replication");
    const ask = () =>
      stream.send({ type: "stop", handles: [state.sizes[state.intactCount % state.sizes.length]] });
    stream.onMessage = ({ partitions: [{ handle, batches }] }) => {
      state[BYTES.subarray(0, handle).equals(batches) ? "intactCount" : "wrongCount"]++;
      ask();
    };
    stream.onEnd = (reason) => {
      state.ends.push(reason);
      if (reason === STREAM_MOVED) open();
    };
    ask();
  };
  const receivesMore = async () => {
    const count = state.intactCount;
    await expect.poll(() => state.intactCount).toBeGreaterThan(count + 8);
    expect(state.wrongCount).toBe(0);
  };
  const started = once(process, "worker");
  open();
  await expect.poll(() => state.ends).toEqual([STREAM_MOVED]);
  await receivesMore();
  return { state, follower, listener, open, receivesMore, worker: (await started)[0] };
}

test.each(["off", "required"])("with TLS %s, small frames bring the stream back", async (tls) => {
  const { state, receivesMore, worker } = await movedToThread(tls);
  state.sizes = [100];
  await expect.poll(() => state.ends).toEqual([STREAM_MOVED, STREAM_MOVED]);
  await worker.terminate();
  await receivesMore();
});

test("the death of the thread ends the stream, and the next one works without it", async () => {
  const { state, open, receivesMore, worker } = await movedToThread("off");
  await worker.terminate();
  open();
  for (let round = 0; round < 6; round++) await receivesMore();
  expect(state.ends).toEqual([STREAM_MOVED, "the connection's thread has ended"]);
});

test("the thread reports a leader that stops", async () => {
  const { state, listener } = await movedToThread("off");
  await listener.close();
  await expect.poll(() => state.ends).toHaveLength(2);
  expect(state.ends[1]).not.toBe(STREAM_MOVED);
});

test("a stream on the thread ends when the leader's issuer is no longer trusted", async () => {
  const { state, follower } = await movedToThread("required");
  writeCertificate(follower.directory, "own", await (await testAuthority("Other CA")).broker(2));
  await expect.poll(() => state.ends.at(-1)).toMatch(/UNAVAILABLE|broke/);
});

test("the thread refuses a trusted certificate that is not the verified one", async () => {
  const pem = await authority.broker(1);
  const server = createServer(pem).listen(LOOPBACK);
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const to = { ...LOOPBACK, port: server.address().port };
  const socket = connectPinned(to, { options: { ca: pem.ca }, fingerprint: "00" });
  await expect(once(socket, "secureConnect")).rejects.toThrow("certificate has changed");
});

test("neither small messages, a short burst nor a short pause move a stream", () => {
  const detector = new BulkDetector(false, 0);
  let nowMs = 0;
  const after = (count: number, sizeBytes: number, periodMs: number) => {
    for (let sent = 0; sent < count; sent++) {
      nowMs += periodMs;
      detector.onMessage(sizeBytes, nowMs);
    }
    return detector.isBulk;
  };
  expect(after(10_000, 60_000, 1)).toBe(false);
  expect(after(8, 1_000_000, 1) || after(4, 0, 500)).toBe(false);
  expect(after(100, 1_000_000, 50)).toBe(true);
  expect(after(38, 0, 500)).toBe(true);
  expect(after(42, 0, 500)).toBe(false);
});
