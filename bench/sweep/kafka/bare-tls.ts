/** What Node's TLS adds to a message and its short answer over loopback, at both ends together. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import * as net from "node:net";
import * as tls from "node:tls";
import { brokerFiles } from "../../../src/main/security/layout.ts";
import type { ClusterSecurity } from "../../../src/testing/index.ts";
import { ownSeconds } from "../../workloads/processor.ts";
import { microsPerCall } from "./load.ts";

const HOST = "127.0.0.1";
const SAMPLE_MS = 100;

export async function bareTlsMicros(security: ClusterSecurity, sizeBytes: number): Promise<number> {
  const files = brokerFiles(security.directory, 1);
  const [ca, cert, key] = [files.ca, files.cert, files.key].map((file) => readFileSync(file));
  const answer = (socket: net.Socket): void => {
    let receivedBytes = 0;
    socket.setNoDelay().on("data", (chunk: Buffer) => {
      receivedBytes += chunk.length;
      if (receivedBytes % sizeBytes === 0) socket.write("ok");
    });
  };
  const exchangeMicros = async (server: net.Server, connect: (port: number) => net.Socket) => {
    await using listening = server.listen(0, HOST);
    await once(listening, "listening");
    const socket = connect((listening.address() as net.AddressInfo).port).setNoDelay();
    const message = Buffer.alloc(sizeBytes);
    const exchange = (): Promise<unknown> => {
      socket.write(message);
      return once(socket, "data");
    };
    await exchange();
    return await microsPerCall(ownSeconds, SAMPLE_MS, [exchange]).finally(() => socket.end());
  };
  const secure = await exchangeMicros(tls.createServer({ cert, key }, answer), (port) =>
    tls.connect(port, HOST, { ca }),
  );
  return (
    secure - (await exchangeMicros(net.createServer(answer), (port) => net.connect(port, HOST)))
  );
}
