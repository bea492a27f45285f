import { ClassicLevel } from "classic-level";
import { expect, test, vi } from "vitest";

const load = () => import("../../../../src/adapters/leveldb/level-package.ts");

test("databases open through level, unless it was installed with another classic-level", async () => {
  expect((await load()).Level).toBe((await import("level")).Level);
  vi.resetModules();
  vi.doMock("../../../../src/adapters/system/load-package.ts", () => ({
    loadPackage: (name: string) =>
      name === "level" ? { Level: class Newer {} } : { ClassicLevel },
  }));
  expect((await load()).Level).toBe(ClassicLevel);
});
