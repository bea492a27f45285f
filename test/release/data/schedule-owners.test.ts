/** The values in `__scheduled` of a record whose owner had groups, before and after it was parked. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { text } from "../../../src/core/base/bytes.ts";
import {
  decodeContent,
  laneTarget,
  type Owner,
  type Timing,
  unpack,
} from "../../../src/core/schedule/records.ts";
import { parkedOwner, route } from "../../../src/core/schedule/routing.ts";

const FIXTURE = new URL("../fixtures/format-12/schedule-owners.json", import.meta.url);
const OWNER: Owner = {
  principal: "User:ann",
  groups: ["shop", "/städte/a {b}"],
  host: "127.0.0.1",
};

it("a scheduled record of format 12 keeps its owner's groups, and its parking lane", () => {
  const stored = JSON.parse(readFileSync(FIXTURE, "utf8"));
  const pending = unpack<Timing>(Buffer.from(stored.pending, "base64"));
  const parked = unpack<Timing>(Buffer.from(stored.parked, "base64"));
  for (const { body, head } of [pending, parked]) {
    expect([head.owner, text(decodeContent(body).value!)]).toEqual([OWNER, "call back"]);
  }
  expect(parkedOwner(parked.head.lane)).toEqual(OWNER);

  // In a lane with another name, the record could overtake those that an older release parked.
  const { body: content, head: timing } = pending;
  const { moves } = route(
    [{ key: "rreminders a", content, timing, dueMs: timing.dueMs, offset: 0 }],
    {
      target: laneTarget(timing.lane),
      partitionsCount: 1,
      mustPark: () => true,
    },
  );
  expect(unpack<Timing>(moves[0]![1]!).head.lane).toBe(parked.head.lane);
});
