import * as fc from "fast-check";
import { expect, test } from "vitest";
import { EventQueue } from "../../../src/simulation/world/event-queue.ts";

/** A delay in microseconds to push with, few so that they tie; or the first event is taken. */
const steps = fc.array(fc.oneof(fc.nat(4), fc.nat(4), fc.constant("take" as const)), {
  maxLength: 300,
  size: "max",
});

test("events leave by their time, and those of one instant as they came", async () => {
  await fc.assert(
    fc.property(steps, (drawn) => {
      const queue = new EventQueue<number>();
      const waiting: { readonly id: number; readonly atUs: number }[] = [];
      let nowUs = 0;
      for (const [id, step] of [...drawn, ...drawn.map(() => "take" as const)].entries()) {
        if (step !== "take") {
          queue.push(id, nowUs, step);
          waiting.push({ id, atUs: nowUs + step });
          continue;
        }
        const first = waiting.sort((left, right) => left.atUs - right.atUs).shift();
        expect(queue.first).toBe(first?.id);
        expect(queue.firstUs).toBe(first?.atUs ?? Number.POSITIVE_INFINITY);
        if (first === undefined) continue;
        nowUs = first.atUs;
        queue.dropFirst();
      }
    }),
  );
});
