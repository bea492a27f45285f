/** The connector `toFiles`. */
import { existsSync } from "node:fs";
import { access, constants, mkdir } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { directoryOfUrl } from "../../../adapters/disk/file-url.ts";
import { openObjectStore } from "../../../adapters/object-store/open-object-store.ts";
import { parseStoreUrl } from "../../../core/config/remote/store-url.ts";
import { refuse } from "../../../resources/files/fields.ts";
import { type Connector, type Context, type Finding, problem } from "../../connector.ts";
import { type FilesEntry, type SinkSettings, settingsOf } from "../format.ts";
import { checkSink, runSink } from "../sink.ts";
import { FilesTarget } from "./target.ts";

export class FilesSink implements Connector {
  readonly name: string;
  readonly type = "toFiles";
  readonly #entry: FilesEntry;
  readonly #settings: SinkSettings;
  readonly #url: string;
  /** Undefined for a bucket. */
  readonly #directory: string | undefined;

  constructor(entry: FilesEntry, directory: string) {
    const { name, topics, url } = entry;
    this.name = name;
    this.#entry = entry;
    this.#settings = settingsOf(entry, topics);
    const hidden = topics.find((topic) => topic.startsWith("."));
    if (hidden) refuse(`the topic ${hidden} cannot name a folder, because it starts with a dot`);
    const full = /^\w+:\/\//.test(url) ? url : pathToFileURL(resolve(directory, url)).href;
    const location = parseStoreUrl(full, "url");
    this.#url = location.url;
    this.#directory = location.kind === "s3" ? undefined : directoryOfUrl(location.url, "url");
  }

  async check(context: Context): Promise<Finding[]> {
    const findings = await checkSink(context, this.#settings);
    const directory = this.#directory;
    if (directory === undefined) {
      await (await openObjectStore(this.#url)).folders(`${this.#entry.topics[0]}/`);
      return findings;
    }
    // Only the last folder is created, so that a missing mount does not fill the local disk.
    const needed = existsSync(directory) ? directory : dirname(directory);
    await access(`${needed}/`, constants.W_OK).catch(({ code }: NodeJS.ErrnoException) => {
      findings.push(
        problem(
          `cannot write in ${needed} (${code}); create or mount that directory, for this user`,
        ),
      );
    });
    return findings;
  }

  async run(context: Context): Promise<void> {
    const { format = "parquet", interval: intervalMs = 60_000 } = this.#entry;
    if (this.#directory !== undefined) await mkdir(this.#directory, { recursive: true });
    const store = await openObjectStore(this.#url);
    await runSink(
      context,
      this.#settings,
      async ({ signal }) => new FilesTarget({ store, format, intervalMs, signal }),
    );
  }
}
