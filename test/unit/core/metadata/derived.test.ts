import { expect, test, vi } from "vitest";
import { derived } from "../../../../src/core/metadata/derived.ts";
import { EMPTY_IMAGE } from "../../../../src/core/metadata/image.ts";

test("a figure is derived again only when a named part or an argument changes", () => {
  const derive = vi.fn((_image: object, ..._ids: number[]) => ({}));
  const figureOf = derived(["topics", "configs"], derive);
  const first = figureOf(EMPTY_IMAGE, 1);
  const later = { ...EMPTY_IMAGE, index: 9, acls: new Map() };
  expect(figureOf(later, 1)).toBe(first);
  figureOf({ ...EMPTY_IMAGE, topics: new Map() }, 1);
  expect(figureOf(EMPTY_IMAGE, 1), "another view does not evict it").toBe(first);
  expect(derive).toHaveBeenCalledTimes(2);
  figureOf(EMPTY_IMAGE, 2);
  figureOf(EMPTY_IMAGE);
  figureOf({ ...EMPTY_IMAGE, configs: new Map() });
  expect(derive).toHaveBeenCalledTimes(5);
});
