import { expect, it } from "vitest";
import { ExpiringSet } from "../../../src/streams/core/held/expiring-set.ts";
import { BufferedRows } from "../../../src/streams/processor/buffered-rows.ts";
import { drive } from "../../../src/streams/processor/drive.ts";
import { MemoryState } from "../../../src/streams/processor/memory-state.ts";

it("keeps names across a restart until they expire, and then leaves no row", async () => {
  const state = new MemoryState();
  const names = Array.from({ length: 600 }, (_, at) => `name ${at}`);
  const before = new BufferedRows("store", state);
  for (const [at, name] of names.entries()) await drive(new ExpiringSet(before).add(name, at));
  const written = before.takeChanges();
  state.apply(written);

  const rows = new BufferedRows("store", state);
  const set = new ExpiringSet(rows);
  await drive(set.expire(299));
  expect(await drive(set.find(() => names))).toEqual(names.slice(300));
  await drive(set.expire(Infinity));
  expect(rows.takeChanges().map(({ value }) => value)).toEqual(written.map(() => null));
});
