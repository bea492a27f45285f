/**
 * A consumer group that never errs, on the logs of a perfect run; for `perfect-run.ts`. Members are
 * given records and commit, partitions change hands, members crash, and some are frozen: they go on
 * with what they had while others have it already, and their commits are refused.
 */
import type { Prng } from "../../../src/core/base/prng.ts";
import type { HistoryWriter, PolledRecord } from "../../../tools/history/format.ts";
import type { Call, Ending } from "./perfect-call.ts";

export interface GroupLog {
  readonly key: string;
  readonly records: readonly string[];
  readonly start: number;
  readonly gone: boolean;
}

interface Member {
  readonly client: string;
  process: string;
  generation: number;
  /** What it has, and the next offset of each. */
  owned: Map<GroupLog, number>;
  committing: boolean;
}

export interface PerfectGroupOptions {
  readonly prng: Prng;
  readonly writer: HistoryWriter;
  readonly logs: readonly GroupLog[];
  /** Where what is still to happen is put. */
  readonly calls: Call[];
}

const GROUP = "group";

export class PerfectGroup {
  readonly #prng: Prng;
  readonly #writer: HistoryWriter;
  readonly #logs: readonly GroupLog[];
  readonly #calls: Call[];
  readonly #members: Member[];
  readonly #committed = new Map<GroupLog, number>();
  readonly #auto: boolean;
  #generation = 0;
  #lives = 1;

  constructor({ calls, logs, prng, writer }: PerfectGroupOptions) {
    this.#prng = prng;
    this.#writer = writer;
    this.#logs = logs;
    this.#calls = calls;
    this.#auto = prng.chance(1, 4);
    this.#members = Array.from({ length: prng.between(1, 3) }, (_, index) => ({
      client: `member-${index + 1}`,
      process: `member-${index + 1}`,
      generation: -1,
      owned: new Map(),
      committing: false,
    }));
  }

  /** Something happens. */
  begin(ending: Ending): void {
    const member = this.#prng.pick(this.#members);
    const drawn = this.#prng.below(10);
    if (this.#generation === 0 || drawn === 0) this.#rebalance(true);
    else if (drawn === 1) this.#crash(member);
    else if (drawn < 7) this.#deliver(member);
    else this.#commit(member, ending);
  }

  /** Everything that there is is given to it. */
  drain(): void {
    const keys = this.#logs.filter(({ gone }) => !gone).map(({ key }) => key);
    const invoke = { p: "drainer", type: "invoke", f: "drain", group: GROUP, keys } as const;
    const of = this.#writer.write(invoke);
    this.#rebalance(false);
    const isBehind = ({ owned }: Member): boolean =>
      [...owned].some(([log, next]) => !log.gone && next < log.records.length);
    for (let member = this.#members.find(isBehind); member !== undefined;) {
      this.#deliver(member);
      member = this.#members.find(isBehind);
    }
    this.#writer.write({ p: "drainer", type: "ok", f: "drain", of });
  }

  #rebalance(freezes: boolean): void {
    const generation = ++this.#generation;
    const frozen = freezes && this.#prng.chance(1, 5) ? this.#prng.pick(this.#members) : undefined;
    const members = this.#members.filter((member) => member !== frozen);
    for (const member of members) this.#disown(member);
    if (members.length === 0) return;
    const shares = new Map<Member, GroupLog[]>();
    for (const log of this.#logs) {
      const member = this.#prng.pick(members);
      shares.set(member, [...(shares.get(member) ?? []), log]);
    }
    for (const [member, logs] of shares) {
      member.generation = generation;
      member.owned = new Map(logs.map((log) => [log, this.#committed.get(log) ?? 0]));
      this.#writer.write({
        p: member.process,
        type: "info",
        f: "own",
        group: GROUP,
        generation,
        keys: logs.map(({ key }) => key),
        ...(this.#auto ? { auto: true } : {}),
      });
    }
  }

  #disown({ owned, process: p }: Member): void {
    const keys = [...owned.keys()].map(({ key }) => key);
    owned.clear();
    if (keys.length > 0) this.#writer.write({ p, type: "info", f: "disown", group: GROUP, keys });
  }

  #crash(member: Member): void {
    this.#writer.write({ p: member.process, type: "info", f: "crash" });
    member.process = `${member.client}.${++this.#lives}`;
    member.owned = new Map();
    member.committing = false;
  }

  #deliver({ owned, process: p }: Member): void {
    const recs: Record<string, PolledRecord[]> = {};
    for (const [log, next] of owned) {
      if (log.gone) continue;
      // Sent to the log's new start without a word.
      const position = Math.max(next, log.start);
      const values = log.records.slice(position, position + this.#prng.between(0, 5));
      owned.set(log, position + values.length);
      if (values.length > 0) recs[log.key] = values.map((value, at) => [position + at, value]);
    }
    if (Object.keys(recs).length === 0) return;
    this.#writer.write({ p, type: "info", f: "deliver", group: GROUP, recs });
  }

  #commit(member: Member, ending: Ending): void {
    const { generation, owned, process: p } = member;
    if (owned.size === 0 || member.committing) return;
    const places = [...owned];
    const fenced = (): boolean => generation !== this.#generation || member.process !== p;
    const take = (): void => {
      for (const [log, offset] of places) this.#committed.set(log, offset);
    };
    if (this.#auto) {
      if (!fenced()) take();
      return;
    }
    const offsets = Object.fromEntries(places.map(([{ key }, offset]) => [key, offset]));
    const invoke = { p, type: "invoke", f: "commit", group: GROUP, generation, offsets } as const;
    const of = this.#writer.write(invoke);
    member.committing = true;
    let taken = false;
    const effect = (): void => {
      taken = generation === this.#generation;
      if (taken) take();
    };
    const answer = (): void => {
      if (member.process !== p) return;
      member.committing = false;
      if (ending === "open") return;
      const type = ending === "ok" && taken ? "ok" : ending === "fail" ? "fail" : "info";
      this.#writer.write({ p, type, f: "commit", of });
    };
    const happens = ending === "ok" || (ending !== "fail" && this.#prng.chance(1, 2));
    if (!happens) this.#calls.push([answer]);
    else if (ending === "info" && this.#prng.chance(1, 3)) this.#calls.push([answer, effect]);
    else this.#calls.push([effect, answer]);
  }
}
