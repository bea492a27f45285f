/** How many columns a text takes in a terminal. */
import { stripVTControlCharacters } from "node:util";
import { loadPackage } from "../adapters/system/load-package.ts";

type StringWidth = typeof import("string-width");

const ASCII = /^[ -~]*$/;
let library: StringWidth | undefined;

/** Most tables are ASCII, and the library's Unicode data would slow the start of every command. */
export function textWidth(text: string): number {
  const shown = stripVTControlCharacters(text);
  if (ASCII.test(shown)) return shown.length;
  library ??= loadPackage<StringWidth>("string-width");
  return library.default(text);
}
