/** A replication stream. It answers the server on a timer, so that backpressure does not end it. */
import { addAbortListener, once } from "node:events";
import type { Client } from "pg";
import { CopyReader } from "./copy-reader.ts";
import { decodeMessage, type Message } from "./core/pgoutput.ts";

const STATUS_INTERVAL_MS = 1_000;
/** A server that decodes a large transaction answers only every 30 s. */
const SILENT_INTERVALS_MAX = 120;

export class Replication {
  readonly #client: Client;
  readonly #reader: CopyReader<Message>;
  /** PostgreSQL may delete the WAL before it. 0 confirms nothing. */
  confirmedLsn = 0;
  #silentIntervals = 0;

  private constructor(client: Client, name: string) {
    this.#client = client;
    const sql = `START_REPLICATION SLOT ${name} LOGICAL 0/0 (proto_version '1', publication_names '${name}')`;
    this.#reader = new CopyReader(client, sql, decodeMessage);
  }

  /** Resolves once it holds the slot. `name` is also that of the publication. */
  static async start(client: Client, name: string, signal: AbortSignal): Promise<Replication> {
    const replication = new Replication(client, name);
    const ended = Promise.withResolvers<never>();
    client.connection.once("errorMessage", ended.reject);
    client.once("end", () => ended.reject(endedError()));
    await Promise.race([once(client.connection, "replicationStart"), ended.promise]);
    const timer = setInterval(() => replication.#tick(), STATUS_INTERVAL_MS);
    addAbortListener(signal, () => clearInterval(timer));
    return replication;
  }

  /** Resolves at least every second while the server is well. */
  async take(): Promise<Message[]> {
    const messages = await this.#reader.take();
    this.#silentIntervals = 0;
    if (messages.length === 0) throw endedError();
    return messages;
  }

  sendStatus(wantsReply = false): void {
    const status = Buffer.alloc(34);
    status.write("r");
    for (const at of [1, 9, 17]) status.writeBigUInt64BE(BigInt(this.confirmedLsn), at);
    status[33] = Number(wantsReply);
    (this.#client.connection as unknown as CopyWriter).sendCopyFromChunk(status);
  }

  #tick(): void {
    this.sendStatus(true);
    if (this.#reader.isWaiting && ++this.#silentIntervals > SILENT_INTERVALS_MAX)
      this.#reader.handleError(new Error("PostgreSQL has sent nothing for two minutes"));
  }
}

/** The types of `pg` lack this method. */
interface CopyWriter {
  sendCopyFromChunk(chunk: Buffer): void;
}

function endedError(): Error {
  return new Error("PostgreSQL has ended the replication stream");
}
