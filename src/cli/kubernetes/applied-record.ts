/** The ConfigMap with what the chart has applied. Like the brokers' volumes, it outlives the release. */
import type { KubernetesApi } from "./api.ts";

export interface Applied {
  readonly users: readonly string[];
  /** ACLs, and the keys of topics' settings. */
  readonly items: readonly string[];
}

const CONFIG_MAPS = "/api/v1/namespaces/{namespace}/configmaps";
/** A ConfigMap holds 1 MiB. The Job's log has all warnings. */
const WARNINGS_COUNT = 500;

/** Without a name, it stores nothing. */
export class AppliedRecord {
  readonly #api: KubernetesApi;
  readonly #name: string | undefined;
  #exists = false;

  constructor(api: KubernetesApi, name: string | undefined) {
    this.#api = api;
    this.#name = name;
  }

  async read(): Promise<Applied | undefined> {
    if (this.#name === undefined) return undefined;
    const found = await this.#api.get<{ data?: { users?: string; items?: string } }>(
      `${CONFIG_MAPS}/${this.#name}`,
    );
    this.#exists = found !== undefined;
    const lines = (text = ""): string[] => text.split("\n").filter((line) => line !== "");
    return found && { users: lines(found.data?.users), items: lines(found.data?.items) };
  }

  async write({ items, users }: Applied, warnings: readonly string[]): Promise<void> {
    const name = this.#name;
    if (name === undefined) return;
    const text = (lines: readonly string[]): string => [...new Set(lines), ""].join("\n");
    const more =
      warnings.length > WARNINGS_COUNT ? [`and ${warnings.length - WARNINGS_COUNT} more`] : [];
    const data = {
      users: text(users),
      items: text(items),
      warnings: text([...warnings.slice(0, WARNINGS_COUNT), ...more]),
    };
    if (this.#exists) await this.#api.patch(`${CONFIG_MAPS}/${name}`, { data });
    else
      await this.#api.create(CONFIG_MAPS, {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: { name },
        data,
      });
    this.#exists = true;
  }
}
