import * as fc from "fast-check";
import { expect, it } from "vitest";
import { text, utf8 } from "../../../src/core/base/bytes.ts";
import type { AssignorMember } from "../../../src/core/group/assignors/assignor.ts";
import { TaskAssignor, taskId } from "../../../src/streams/runtime/core/task-assignor.ts";

const sources = ["orders", "rates"];

function assignorOf(id: string, local: string[] = [], url = `http://${id}`): TaskAssignor {
  const outlines = [{ sources, stores: ["sums"] }];
  return new TaskAssignor(id, () => ({ url, local, outlines, warm: [] }));
}

/** The report of a member that has restored these tasks, so that they can move to it at once. */
function warmFor(id: string, tasks: readonly number[]): Uint8Array {
  const warm = tasks.map((task) => taskId(sources, task));
  return utf8(JSON.stringify({ ...JSON.parse(text(assignorOf(id).userData())), warm }));
}

function member(
  id: string,
  owned: readonly number[],
  userData = assignorOf(id).userData(),
): AssignorMember {
  const ownedPartitions = sources.map((topic) => ({ topic, partitions: owned }));
  const subscription = {
    topics: sources,
    ownedPartitions,
    userData,
    generationId: 1,
    rackId: null,
  };
  return { memberId: id, groupInstanceId: id, subscription };
}

/** Returns each member's tasks. */
function assign(count: number, members: readonly AssignorMember[]): (readonly number[])[] {
  const assigned = assignorOf("leader").assign(
    new Map(sources.map((topic) => [topic, count])),
    members,
  );
  return members.map(({ memberId }) => {
    const [orders, rates] = assigned.get(memberId);
    expect(rates?.partitions).toEqual(orders?.partitions);
    return orders?.partitions ?? [];
  });
}

it("never assigns another member's task, and is balanced after the second rebalance", async () => {
  const owners = fc.array(fc.nat(5), { minLength: 1, maxLength: 20 });
  await fc.assert(
    fc.property(owners, fc.integer({ min: 1, max: 5 }), (ownerOf, length) => {
      const tasks = [...ownerOf.keys()];
      const round = (owned: (readonly number[])[]) =>
        assign(
          tasks.length,
          owned.map((each, id) => member(`m${id}`, each, warmFor(`m${id}`, tasks))),
        );
      const first = round(
        Array.from({ length }, (_, id) => tasks.filter((task) => ownerOf[task] === id)),
      );
      for (const [id, own] of first.entries()) {
        expect(own.filter((task) => ownerOf[task] !== id && ownerOf[task] < length)).toEqual([]);
      }
      const second = round(first);
      expect(second.flat().sort((one, other) => one - other)).toEqual(tasks);
      const sizes = second.map((own) => own.length);
      expect(Math.max(...sizes) - Math.min(...sizes)).toBeLessThanOrEqual(1);
    }),
  );
});

it("prefers a task's owner, then a member with its state", () => {
  const holding = (id: string, owned: number[], store: string) =>
    member(id, owned, assignorOf(id, [store]).userData());
  expect(assign(2, [holding("a", [], "sums-1"), holding("b", [], "sums-0")])).toEqual([[1], [0]]);
  expect(assign(2, [holding("a", [0], "sums-1"), holding("b", [1], "sums-0")])).toEqual([[0], [1]]);
});

it.each(["{", "null", '{"outlines":[1]}'])(
  "gives no task to a member that reports %s",
  (report) => {
    expect(assign(2, [member("a", [], utf8(report)), member("b", [])])).toEqual([[], [0, 1]]);
  },
);

it("tells members each other's URLs, and notices its own outdated one", () => {
  const assignments = new Map([["b", [{ topic: "orders", partitions: [1] }]]]);
  const own = assignorOf("a");
  const shared = own.share([member("a", []), member("b", [])], assignments);
  expect(own.onShared(shared)).toBe(true);
  expect([own.urlOf("orders", 0), own.urlOf("orders", 1)]).toEqual([undefined, "http://b"]);
  expect(assignorOf("a", [], "http://moved").onShared(shared)).toBe(false);
});
