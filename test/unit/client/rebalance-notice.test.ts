import { describe, expect, test } from "vitest";
import { GroupWorld } from "../../support/group-world.ts";

// No time passes in these: a member that waited for its next heartbeat would hold the group up.
describe.each(["range", "cooperative-sticky"])("with the assignor %s", (strategy) => {
  test.each([1, 2, 3, 4, 5, 6, 7])(
    "who comes at step %i of another's joining has its part at once",
    (step) => {
      let stepsCount = 0;
      const world: GroupWorld = new GroupWorld({
        log: () => {
          if (++stepsCount === step) second.subscribe(["t"], world.nowMs);
        },
      });
      world.counts.set("t", 4);
      const first = world.add("A", { strategy }).core.member;
      const second = world.add("B", { strategy }).core.member;
      first.subscribe(["t"], world.nowMs);
      world.settle();
      expect([first, second].map(({ owned }) => owned[0]?.partitions.length)).toEqual([2, 2]);
    },
  );
});
