/** Sends the commits of this broker's leaders to the controller. One request is in flight at a time. */
import type { ItemError } from "../../../core/metadata/commands.ts";
import type { RemoteLogCommit } from "../../../core/metadata/remote-logs.ts";
import { LIMITS } from "../../../core/model/limits.ts";
import { Serial } from "../../storage/serial.ts";

type Errors = readonly (ItemError | null)[];

export class CommitBatcher {
  readonly #send: (commits: readonly RemoteLogCommit[]) => Promise<Errors>;
  readonly #requests = new Serial();
  #next: { readonly commits: RemoteLogCommit[]; readonly errors: Promise<Errors> } | undefined;

  constructor(send: (commits: readonly RemoteLogCommit[]) => Promise<Errors>) {
    this.#send = send;
  }

  /** Resolves with the controller's refusal, or null. After a rejection, the outcome is unknown. */
  async send(commit: RemoteLogCommit): Promise<ItemError | null> {
    if (this.#next === undefined || this.#next.commits.length >= LIMITS.partitionsPerReportCount) {
      const commits: RemoteLogCommit[] = [];
      const errors = this.#requests.run(() => {
        if (this.#next?.commits === commits) this.#next = undefined;
        return this.#send(commits);
      });
      this.#next = { commits, errors };
    }
    const { commits, errors } = this.#next;
    const index = commits.push(commit) - 1;
    return (await errors)[index] ?? null;
  }
}
