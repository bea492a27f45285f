/** Saves the records of a rewind or a salvage, in the format of `ottla consume --output json`. */
import { appendFile, mkdir, mkdtemp, open } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import type { ClusterClient } from "../../client/cluster/cluster-client.ts";
import { text } from "../../core/base/bytes.ts";
import { OttlaError } from "../../core/model/errors.ts";
import { SCHEDULED_TOPIC } from "../../core/model/internal-topics.ts";
import type { StoredRecord } from "../../core/record/records.ts";
import {
  decodeContent,
  idOfKey,
  isRecordKey,
  laneTarget,
  recordKey,
  type Timing,
  unpack,
} from "../../core/schedule/records.ts";
import type { RemovedRecords } from "../../mirror/cuts/removed-records.ts";
import { count, note } from "../output.ts";
import { recordToJson } from "../records/record-json.ts";
import { readUncommitted } from "./verify-target.ts";

const WRITE_CHARACTERS = 1024 * 1024;

/** Each run has its own directory, which only its user can read. It is made for the first record. */
export class SavedRecords implements RemovedRecords {
  directory: string | null = null;
  recordsCount = 0;
  readonly read: RemovedRecords["read"];
  readonly #parent: string;
  /** The lines that are not written yet, by file. */
  readonly #pending = new Map<string, string>();
  #pendingCharacters = 0;

  constructor(cluster: ClusterClient, parent = ".") {
    this.#parent = resolve(parent);
    this.read = (...place) => readUncommitted(cluster, ...place);
  }

  /** Call it after a failure too, because some records may be removed by then. */
  tell(): void {
    if (this.directory !== null)
      note(`saved ${count(this.recordsCount, "record")} in ${this.directory}`);
  }

  async write(
    ...[topic, partition, outcome, records]: Parameters<RemovedRecords["write"]>
  ): Promise<void> {
    const file = join(outcome, `${topic}.jsonl`);
    const lines = records
      .map((record) => `${JSON.stringify(savedJson(topic, partition, record))}\n`)
      .join("");
    this.#pending.set(file, (this.#pending.get(file) ?? "") + lines);
    this.#pendingCharacters += lines.length;
    this.recordsCount += records.length;
    if (this.#pendingCharacters >= WRITE_CHARACTERS) await this.#flush().catch(notSaved);
  }

  async sync(): Promise<void> {
    await this.#flush().catch(notSaved);
    const { directory } = this;
    if (directory === null) return;
    const files = [...this.#pending.keys()].map((file) => join(directory, file));
    // Windows cannot sync a directory.
    const folders =
      process.platform === "win32"
        ? []
        : [...files.map((file) => dirname(file)), directory, this.#parent];
    for (const file of files) await syncPath(file, "r+").catch(notSaved);
    for (const folder of new Set(folders)) await syncPath(folder, "r").catch(notSaved);
  }

  async #flush(): Promise<void> {
    for (const [file, lines] of this.#pending) {
      if (lines === "") continue;
      if (this.directory === null) {
        await mkdir(this.#parent, { recursive: true });
        this.directory = await mkdtemp(join(this.#parent, "ottla-removed-"));
        note(`saving records in ${this.directory}; keep it even if you must repeat the command`);
      }
      const path = join(this.directory, file);
      await mkdir(dirname(path), { recursive: true });
      await appendFile(path, lines);
      this.#pending.set(file, "");
    }
    this.#pendingCharacters = 0;
  }
}

/** `__scheduled` has a format of its own, so a pending record is also shown as it was sent. */
export function savedJson(topic: string, partition: number, record: StoredRecord): object {
  const json = recordToJson({ topic, partition, ...record });
  const name = topic === SCHEDULED_TOPIC && record.key ? text(record.key) : "";
  if (!isRecordKey(name) || name.startsWith(recordKey("", "")) || record.value === null)
    return json;
  const { body, head } = unpack<Timing>(record.value);
  const { cron, dueMs: deliverAt, lane, timeZone } = head;
  const { headers, key, value } = recordToJson({
    topic,
    partition,
    ...record,
    ...decodeContent(body),
  });
  const timing = {
    topic: laneTarget(lane).topic,
    scheduleId: idOfKey(name),
    deliverAt,
    cron,
    timeZone,
  };
  return { ...json, scheduled: { ...timing, key, value, headers } };
}

async function syncPath(path: string, flags: string): Promise<void> {
  const handle = await open(path, flags);
  await handle.sync().finally(() => handle.close());
}

function notSaved({ message }: Error): never {
  throw new OttlaError(
    "INVALID_CONFIG",
    `the records cannot be saved (${message}); name a writable directory with --save-to`,
  );
}
