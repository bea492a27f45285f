/** No step of .ci/run drops out of the lists or of CONTRIBUTING.md. */

import { expect, it } from "vitest";
import { compareText } from "../../src/core/base/text.ts";
import { textOf } from "./source-files.ts";

const script = textOf(".ci/run");
const steps = script.match(/(?<=^step_)[\w-]+(?=\(\))/gm) ?? [];

function stepsOf(list: string): string[] {
  const [, body = ""] = new RegExp(`^${list}\\(\\) \\{([^}]*)\\}`, "m").exec(script) ?? [];
  const lines = body.matchAll(/^ {2}(?!#|wait_for)\w+ (.*)/gm);
  return [...lines].flatMap(([, names = ""]) => names.split(" "));
}

it("--all has every step once, except those that a longer step includes", () => {
  expect([...stepsOf("full_list"), "scenarios", "chaos", "network"].sort(compareText)).toEqual(
    [...steps].sort(compareText),
  );
});

it.each([
  ["The short list", stepsOf("short_list")],
  ["The other steps of `--all`", steps.filter((step) => !stepsOf("short_list").includes(step))],
])("CONTRIBUTING.md has the right steps under: %s", (heading, expected) => {
  const section = textOf("CONTRIBUTING.md").split(`### ${heading}\n`)[1]?.split("\n#")[0] ?? "";
  const cells = section.match(/(?<=^\| )`[^|]*/gm) ?? [];
  expect(
    cells
      .join()
      .match(/[\w-]+/g)
      ?.sort(),
  ).toEqual([...expected].sort(compareText));
});
