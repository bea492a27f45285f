import { describe, expect, it } from "vitest";
import { type DiskUse, diskUse, fullest } from "../../../console/lib/disks.ts";
import { layoutOf, type Node } from "../../../console/picture/layout.ts";

const GIB = 1024 ** 3;

function disk(usableGib: number, totalGib = 100, offline = false): DiskUse {
  const sizes = { totalBytes: totalGib * GIB, usableBytes: usableGib * GIB };
  return diskUse({ brokerId: 1, path: "/data", offline, ...sizes })!;
}

/** Each letter is the machine of one node. A capital is a controller-only node. */
function shown(letters: string, more: (id: number) => Partial<Node> = () => ({})) {
  const nodes = [...letters].map(
    (letter, index): Node => ({
      id: index + 1,
      state: "alive",
      machine: letter.toLowerCase(),
      isControllerOnly: letter < "a",
      ...more(index + 1),
    }),
  );
  const { above, columns, kind } = layoutOf(nodes);
  const ids = (all: readonly Node[]): string => all.map(({ id }) => id).join();
  return {
    kind,
    columns: columns.map(({ brokers }) => ids(brokers)),
    above: above.map(({ name, nodes }) => `${name}:${ids(nodes)}`),
  };
}

describe("the picture's layout", () => {
  it("gives each broker of a small cluster on one machine a column", () => {
    expect(shown("aaaa")).toEqual({ kind: "broker", columns: ["1", "2", "3", "4"], above: [] });
    expect(shown("aaAB").above).toEqual(["a:3", "b:4"]);
    expect(shown("aa", () => ({ disk: disk(50) })).above).toEqual(["a:"]);
    expect(shown("")).toEqual({ kind: "broker", columns: [], above: [] });
  });

  it("gives each of a few machines a column, unless it has only controllers", () => {
    expect(shown("abcabcAD")).toEqual({
      kind: "machine",
      columns: ["1,4", "2,5", "3,6"],
      above: ["d:8"],
    });
  });

  it("lists the machines above one column if more would not fit", () => {
    expect(shown("aaaaa")).toEqual({
      kind: "cluster",
      columns: ["1,2,3,4,5"],
      above: ["a:1,2,3,4,5"],
    });
    expect(shown("abcd").above).toHaveLength(4);
  });

  it("keeps the machines of a rack together", () => {
    expect(shown("abcde", (id) => ({ rack: `r${id % 2}` })).columns).toEqual(["2,4,1,3,5"]);
  });
});

describe("disk use", () => {
  it("follows the thresholds of the alerts", () => {
    const disks = [disk(16), disk(14), disk(0.3), disk(0, 0, true)];
    expect(disks.map(({ state }) => state)).toEqual(["fine", "filling", "full", "offline"]);
    expect(disk(0, 0)).toBeUndefined();
  });

  it("picks the worst disk, even if it is not the fullest by share", () => {
    expect(fullest([disk(50), disk(20), disk(70)])?.share).toBe(0.8);
    expect(fullest([disk(1), disk(0.3, 1)])?.state).toBe("full");
    expect(fullest([])).toBeUndefined();
  });
});
