import { expect, test } from "vitest";
import { decodeCursor } from "../../../../../src/api/services/gateway/read/cursor.ts";
import { checkSameTopic } from "../../../../../src/api/services/gateway/read/read-start.ts";

const id = "XPsyCxOmcHFEYHIfwnD90A";
const check =
  (cursor: string, epoch?: number, partitions = [{}]) =>
  () =>
    checkSameTopic(
      { id, name: "t", partitions, rewind: epoch && { epoch } },
      decodeCursor(`1ow.${cursor}.5`),
    );

test("a cursor ends when its topic is rewound, each time", () => {
  expect(check(id)).not.toThrow();
  expect(check(id, 7)).toThrow("their offsets are used again");
  expect(check(`${id}-7`, 7)).not.toThrow();
  expect(check(`${id}-7`, 9)).toThrow("their offsets are used again");
});

test("a cursor ends when a partition may have lost records", () => {
  const partitions = [{}, { lossEpoch: 3 }];
  expect(check(id, undefined, partitions)).toThrow("their offsets are used again");
  expect(check(`${id}-3`, undefined, partitions)).not.toThrow();
});
