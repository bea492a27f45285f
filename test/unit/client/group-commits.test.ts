/** A group's commits, and partitions that go and come back before their answer does. */
import { expect, it } from "vitest";
import type { GroupResponse } from "../../../src/client/cluster/messages.ts";
import { GroupCommits } from "../../../src/client/consumer/group/core/commits.ts";
import { SessionCalls } from "../../../src/client/consumer/group/core/session-calls.ts";
import type { ErrorCode } from "../../../src/core/model/errors.ts";

const RETRY = { minMs: 20, maxMs: 250 };

class Committer {
  readonly outcomes: string[] = [];
  /** Generation and offsets of the commits that were sent. */
  readonly sent: string[] = [];
  owned = ["t-0", "t-1"];
  generationId = 1;
  readonly #calls = new SessionCalls({ stallMs: 2_000, retry: RETRY });
  readonly #commits: GroupCommits;
  #correlationId = 0;
  #nowMs = 0;

  constructor() {
    this.#calls.onCoordinator({ brokerId: 1, leaderEpoch: 1 }, 0);
    const options = {
      groupId: "g",
      groupInstanceId: null,
      requestTimeoutMs: 30_000,
      retry: RETRY,
    };
    this.#commits = new GroupCommits(options, this.#calls, {
      identity: () => ({ memberId: "m", generationId: this.generationId }),
      owns: (topic, partition) => this.owned.includes(`${topic}-${partition}`),
      onPassed: () => undefined,
    });
  }

  commit(partition: number, offset: number): void {
    this.commitAll([{ partition, offset }]);
  }

  commitAll(places: readonly { readonly partition: number; readonly offset: number }[]): void {
    const about = { topic: "t", leaderEpoch: 0, metadata: "", topicId: "" };
    const what = places.map(({ offset, partition }) => `${partition}:${offset}`).join(" ");
    this.#commits.commit({
      offsets: places.map((place) => ({ ...about, ...place })),
      deadlineMs: this.#nowMs + 30_000,
      settled: (error) => this.outcomes.push(`${what} ${error?.code ?? "ok"}`),
    });
    this.#drain();
  }

  /** Of a rebalance: what the member has now. */
  own(...owned: string[]): void {
    this.owned = owned;
    this.#commits.onOwned();
    this.#drain();
  }

  /** `denied`: the topic that the coordinator does not know. */
  answer(code: ErrorCode | undefined, denied?: string): void {
    const error =
      code === undefined
        ? null
        : { code, message: "", field: "", retriable: code !== "ILLEGAL_GENERATION" };
    const unknown = { code: "UNKNOWN_TOPIC_OR_PARTITION", message: "", field: "", retriable: true };
    const partitions =
      denied === undefined ? [] : [{ topic: denied, partition: 0, error: unknown }];
    const nothing = {
      join: null,
      sync: null,
      heartbeat: null,
      leave: null,
      commit: { partitions },
    };
    const rest = { ...nothing, fetch: null, rebalancing: null, coordinator: null };
    const answer: GroupResponse = { correlationId: this.#correlationId, error, ...rest };
    this.#calls.onAnswer(1, answer, this.#nowMs);
    this.#nowMs += RETRY.maxMs;
    this.#drain();
  }

  #drain(): void {
    this.#commits.drain(this.#nowMs);
    for (const call of this.#calls.drain(this.#nowMs).sends.flatMap(({ calls }) => calls)) {
      this.#correlationId = call.correlationId;
      if (!("commit" in call)) continue;
      const { generationId, offsets } = call.commit;
      const what = offsets.map(({ offset, partition }) => `${partition}:${offset}`);
      this.sent.push(`${generationId} ${what.join(" ")}`);
    }
  }
}

it("what a rebalance kept is committed in the next generation", () => {
  const member = new Committer();
  member.commit(0, 5);
  member.own("t-0");
  member.generationId = 2;
  member.answer("REBALANCE_IN_PROGRESS");
  member.answer(undefined);
  expect(member.sent).toEqual(["1 0:5", "2 0:5"]);
  expect(member.outcomes).toEqual(["0:5 ok"]);
});

it("a partition that went and came back is read from where the group was, and no older commit follows", () => {
  const member = new Committer();
  member.commit(0, 5);
  member.commit(0, 6);
  member.commit(1, 7);
  member.own("t-1");
  member.own("t-0", "t-1");
  member.generationId = 3;
  member.answer("ILLEGAL_GENERATION");
  member.answer(undefined);
  expect(member.sent).toEqual(["1 0:5", "3 1:7"]);
  expect(member.outcomes).toEqual(["0:6 ILLEGAL_GENERATION", "0:5 ILLEGAL_GENERATION", "1:7 ok"]);
});

it("what a coordinator denies that has not heard of the topic is committed a moment later", () => {
  const member = new Committer();
  member.commit(0, 5);
  member.commit(0, 6);
  member.answer(undefined, "t");
  member.answer(undefined);
  expect(member.sent).toEqual(["1 0:5", "1 0:6"]);
  expect(member.outcomes).toEqual(["0:5 ok", "0:6 ok"]);
  member.commit(0, 7);
  for (let tries = 0; tries < 5; tries++) member.answer(undefined, "t");
  expect(member.outcomes.slice(2)).toEqual(["0:7 UNKNOWN_TOPIC_OR_PARTITION"]);
});

it("only what was denied is made again: the rest may have been committed further on by then", () => {
  const member = new Committer();
  member.commit(0, 1);
  member.commitAll([
    { partition: 0, offset: 5 },
    { partition: 1, offset: 3 },
  ]);
  member.commit(1, 9);
  member.answer(undefined);
  member.answer(undefined, "t");
  member.answer(undefined);
  expect(member.sent).toEqual(["1 0:1", "1 0:5 1:9", "1 0:5"]);
  expect(member.outcomes).toEqual(["0:1 ok", "1:9 ok", "0:5 1:3 ok"]);
});
