/** Java's named character classes, each as the inside of a JavaScript class. */

const WHITE_SPACE = String.raw`\p{White_Space}`;
const WORD = String.raw`\p{Alphabetic}\p{M}\p{Nd}\p{Pc}\p{Join_Control}`;
const GRAPH = String.raw`\p{L}\p{M}\p{N}\p{P}\p{S}\p{Cf}\p{Co}`;
const ANY_CASE = String.raw`\p{Lowercase}\p{Uppercase}\p{Lt}`;

/** The ASCII form, and the form under `(?U)` or with the prefix `Is`. */
const POSIX = new Map<string, readonly [string, string]>([
  ["lower", ["a-z", String.raw`\p{Lowercase}`]],
  ["upper", ["A-Z", String.raw`\p{Uppercase}`]],
  ["ascii", [String.raw`\0-\x7f`, String.raw`\0-\x7f`]],
  ["alpha", ["a-zA-Z", String.raw`\p{Alphabetic}`]],
  ["digit", ["0-9", String.raw`\p{Nd}`]],
  ["alnum", ["a-zA-Z0-9", String.raw`\p{Alphabetic}\p{Nd}`]],
  ["punct", [String.raw`!-\/:-@\[-\x60\{-~`, String.raw`\p{P}`]],
  ["graph", ["!-~", GRAPH]],
  ["print", [" -~", String.raw`${GRAPH}\p{Zs}`]],
  ["blank", [String.raw` \t`, String.raw`\p{Zs}\t`]],
  ["cntrl", [String.raw`\0-\x1f\x7f`, String.raw`\p{Cc}`]],
  ["xdigit", ["0-9a-fA-F", String.raw`\p{Nd}\p{Hex_Digit}`]],
  ["space", [String.raw` \t-\r`, WHITE_SPACE]],
  ["word", [String.raw`\w`, WORD]],
]);

/** By their names in lower case, without spaces, hyphens and underscores. */
const NAMED = new Map<string, string>([
  ["all", String.raw`\p{Any}`],
  ["l1", String.raw`\0-\xff`],
  ["ld", String.raw`\p{L}\p{Nd}`],
  ["iscontrol", String.raw`\p{Cc}`],
  ["ishexdigit", String.raw`\p{Nd}\p{Hex_Digit}`],
  ["istitlecase", String.raw`\p{Lt}`],
  ["iswhitespace", WHITE_SPACE],
  ["javaalphabetic", String.raw`\p{Alphabetic}`],
  ["javadigit", String.raw`\p{Nd}`],
  ["javaisocontrol", String.raw`\p{Cc}`],
  ["javaletter", String.raw`\p{L}`],
  ["javaletterordigit", String.raw`\p{L}\p{Nd}`],
  ["javalowercase", String.raw`\p{Lowercase}`],
  ["javaspacechar", String.raw`\p{Z}`],
  ["javauppercase", String.raw`\p{Uppercase}`],
  [
    "javawhitespace",
    String.raw`\t-\r\x1c-\x20\u1680\u2000-\u2006\u2008-\u200a\u2028\u2029\u205f\u3000`,
  ],
  // JavaScript has no Unicode blocks. These are the usual ones.
  ["inbasiclatin", String.raw`\0-\x7f`],
  ["inlatin1supplement", String.raw`\x80-\xff`],
  ["inlatinextendeda", String.raw`\u0100-\u017f`],
  ["inlatinextendedb", String.raw`\u0180-\u024f`],
  ["incombiningdiacriticalmarks", String.raw`\u0300-\u036f`],
  ["ingreek", String.raw`\u0370-\u03ff`],
  ["incyrillic", String.raw`\u0400-\u04ff`],
  ["inhebrew", String.raw`\u0590-\u05ff`],
  ["inarabic", String.raw`\u0600-\u06ff`],
  ["inhiragana", String.raw`\u3040-\u309f`],
  ["inkatakana", String.raw`\u30a0-\u30ff`],
  ["incjkunifiedideographs", String.raw`\u4e00-\u9fff`],
]);

/** The class of an escape such as `\d`, by its lower-case letter. */
export function classOfEscape(letter: string, isUnicode: boolean): string | undefined {
  if (letter === "h") return String.raw`\t\p{Zs}\u180e`;
  if (letter === "v") return String.raw`\n-\r\x85\u2028\u2029`;
  return POSIX.get({ d: "digit", s: "space", w: "word" }[letter] ?? "")?.[Number(isUnicode)];
}

/** The class of `\p{name}`. */
export function classOfProperty(
  name: string,
  isUnicode: boolean,
  ignoresCase: boolean,
): string | undefined {
  const found = lookUp(name, isUnicode);
  if (!ignoresCase) return found;
  if (found === "a-z" || found === "A-Z") return "a-zA-Z";
  if (/^\\p\{L[lut]\}$/.test(found ?? "")) return String.raw`\p{LC}`;
  return /^\\p\{(Lower|Upper)case\}$/.test(found ?? "") ? ANY_CASE : found;
}

function lookUp(spelling: string, isUnicode: boolean): string | undefined {
  const name = spelling
    .replace(/^(blk|block)=/i, "In")
    .replace(/^(sc|script|gc|general_category)=/i, "Is");
  const key = name.toLowerCase().replace(/[ _-]/g, "");
  const known =
    NAMED.get(key) ?? POSIX.get(key)?.[Number(isUnicode)] ?? POSIX.get(key.replace(/^is/, ""))?.[1];
  if (known !== undefined) return known;
  const bare = name.replace(/^Is/, "");
  const titled = bare.toLowerCase().replace(/(^|_)[a-z]/g, (start) => start.toUpperCase());
  return [bare, titled, `Script=${titled}`]
    .map((each) => String.raw`\p{${each}}`)
    .find((each) => /^[\w=]+$/.test(bare) && regExpOf(each, "u") !== undefined);
}

export function regExpOf(source: string, flags: string): RegExp | undefined {
  try {
    return new RegExp(source, flags);
  } catch {
    return undefined;
  }
}
