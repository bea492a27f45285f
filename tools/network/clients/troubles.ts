/** What went wrong for the clients. Each scenario decides which kinds its faults excuse. */
import type { ClientEvents } from "../../../src/client/index.ts";

/**
 * A warning, such as that of a long job, is no failure. kafkajs has a kind of its own, because it gives
 * up on errors that other clients retry.
 */
export type TroubleKind = "dropped connection" | "failed operation" | "warning" | "kafkajs error";

interface SdkClient {
  on<Name extends keyof ClientEvents>(name: Name, on: (event: ClientEvents[Name]) => void): unknown;
}

export class Troubles {
  #seen: { readonly kind: TroubleKind; readonly text: string }[] = [];
  readonly #log: (line: string) => void;

  constructor(log: (line: string) => void) {
    this.#log = log;
  }

  add(kind: TroubleKind, client: string, cause: unknown): void {
    const text = `${client}: ${cause}`;
    this.#seen.push({ kind, text });
    this.#log(`${kind}: ${text}`);
  }

  watch(name: string, client: SdkClient): void {
    client.on("connection", ({ address, error, state }) => {
      if (state === "connected") return;
      // The SDK also reports a late answer in this way, although it keeps the connection and retries.
      const isLate =
        (error as { readonly code?: string } | undefined)?.code === "REQUEST_TIMED_OUT";
      this.add(isLate ? "warning" : "dropped connection", name, `${address}: ${error}`);
    });
    client.on("error", ({ error, operation }) =>
      this.add(
        operation === "stall" ? "warning" : "failed operation",
        name,
        `${operation}: ${error}`,
      ),
    );
  }

  clear(): void {
    this.#seen = [];
  }

  of(kind: TroubleKind): string[] {
    return this.#seen.filter((each) => each.kind === kind).map(({ text }) => text);
  }
}
