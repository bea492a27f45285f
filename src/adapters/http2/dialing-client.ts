/**
 * A gRPC client of one host, for the SDK and for brokers. grpc-js runs the calls and the reconnect
 * backoff. Its connections have no deadline, a fixed window, and pings that time out behind bulk data.
 * No public API changes that, so this replaces the method with which it connects.
 */
import type { ClientHttp2Session } from "node:http2";
import type { Socket } from "node:net";
import {
  type ChannelCredentials,
  type ChannelOptions,
  Client,
  type experimental,
} from "@grpc/grpc-js";
import { formatAddress } from "../../core/base/text.ts";
import { dial, type HostPort } from "../system/dial.ts";
import { IS_NODE } from "../system/runtime.ts";
import { type KeepaliveTiming, keepAlive } from "./keepalive.ts";
import { ReceiveWindow, WINDOW_BYTES } from "./receive-window.ts";

export interface DialingOptions {
  readonly credentials: ChannelCredentials;
  readonly maxMessageBytes: number;
  /** Between connection attempts. */
  readonly backoff: { readonly minMs: number; readonly maxMs: number };
  readonly keepalive: KeepaliveTiming;
}

/** Never dialled. It keeps grpc-js from looking up the name. */
const TARGET = "ipv4:0.0.0.0:1";

const CHANNEL_OPTIONS = {
  // Each client has connections of its own, and closing it closes them.
  "grpc.use_local_subchannel_pool": 1,
  // Transparent retries keep a copy of every message.
  "grpc.enable_retries": 0,
  "grpc.enable_http_proxy": 0,
  // Channelz reads the clock for each message, and keeps every client in a global table.
  "grpc.enable_channelz": 0,
  // Only Node is known to resize the window of an open connection correctly.
  "grpc-node.flow_control_window": IS_NODE ? WINDOW_BYTES.least : WINDOW_BYTES.most / 2,
} as const satisfies ChannelOptions;

/** The internals of grpc-js that make a connection. */
interface Channel {
  readonly internalChannel: {
    readonly subchannelPool: {
      getOrCreateSubchannel(...given: unknown[]): { readonly connector: Connector };
    };
  };
}

interface Connector {
  connect(
    address: unknown,
    security: experimental.SecureConnector,
    options: ChannelOptions,
  ): Promise<Transport>;
  /** Resolves when the server's settings have arrived. */
  createSession(
    secured: experimental.SecureConnectResult,
    address: HostPort,
    options: ChannelOptions,
  ): Promise<Transport>;
}

interface Transport {
  readonly session: ClientHttp2Session;
}

export class DialingClient extends Client {
  readonly #closing = new AbortController();

  constructor(to: HostPort, { backoff, credentials, keepalive, maxMessageBytes }: DialingOptions) {
    super(TARGET, credentials, {
      ...CHANNEL_OPTIONS,
      "grpc.default_authority": formatAddress(to),
      "grpc.max_receive_message_length": maxMessageBytes,
      "grpc.max_send_message_length": maxMessageBytes,
      "grpc.initial_reconnect_backoff_ms": backoff.minMs,
      "grpc.max_reconnect_backoff_ms": backoff.maxMs,
    });
    const { signal } = this.#closing;
    const pool = (this.getChannel() as unknown as Channel).internalChannel.subchannelPool;
    const getOrCreate = pool.getOrCreateSubchannel.bind(pool);
    pool.getOrCreateSubchannel = (...given) => {
      const subchannel = getOrCreate(...given);
      const { connector } = subchannel;
      connector.connect = (_address, security, options) => {
        const greet = async (socket: Socket): Promise<Transport> => {
          const address = { host: socket.remoteAddress ?? to.host, port: to.port };
          const secured = await security.connect(socket);
          // A connector remembers one session, but several addresses may be tried side by side.
          const own: Connector = Object.create(connector);
          const transport = await own.createSession(secured, address, options);
          keepAlive(transport.session, secured.socket, keepalive);
          if (IS_NODE) sizeWindow(transport.session);
          return transport;
        };
        // grpc-js keeps the process alive while a call waits.
        return dial(to, greet, { signal, ref: false });
      };
      return subchannel;
    };
  }

  /** Also ends a connection attempt. */
  override close(): void {
    super.close();
    this.#closing.abort();
  }
}

function sizeWindow(session: ClientHttp2Session): void {
  const window = new ReceiveWindow(session);
  const request = session.request.bind(session);
  session.request = (...given) => {
    const stream = request(...given);
    window.watch(stream);
    return stream;
  };
}
