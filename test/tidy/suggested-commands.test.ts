/** Every `ottla` command that a text suggests parses with the real command tree. */
import { type Command, CommanderError } from "commander";
import { parseSync, Visitor } from "oxc-parser";
import { expect, it } from "vitest";
import { makeProgram } from "../../src/cli/program.ts";
import { filesBelow, textOf } from "./source-files.ts";

/** Stands for the part of a text that is computed. */
const VALUE = "VALUE";
const PLACEHOLDER = /[A-Z]{2}|^[A-Z]$|\$|\.\.\./;
/** A text may name a command or an option without its arguments. */
const INCOMPLETE = /help|version|missingArgument/i;
/** Words after `ottla` in a sentence that suggests no command. */
const NOUNS = new Set(["command", "package", "has", "ottla"]);

const program = makeProgram();
const withSubcommands = (one: Command): Command[] => [
  one,
  ...one.commands.flatMap(withSubcommands),
];
let help = "";
for (const command of withSubcommands(program)) {
  command.configureOutput({ writeOut: (text) => (help += text) }).outputHelp();
  command.configureOutput({ writeOut() {}, writeErr() {}, outputError() {} });
  // Nothing runs, and no profile is read.
  if (command.commands.length === 0) command.action(() => {});
  Object.assign(command, { _lifeCycleHooks: {} });
  for (const option of command.options) option.makeOptionMandatory(false);
  for (const each of [...command.options, ...command.registeredArguments]) {
    const { parseArg } = each;
    if (parseArg)
      each.argParser((text, before) => (PLACEHOLDER.test(text) ? before : parseArg(text, before)));
  }
}

function wordsOf(line: string): string[] {
  const words = line.replace(/\[(--[^\]]*)\]/g, "$1").match(/(?:'[^']*'|"[^"]*"|\S)+/g) ?? [];
  const end = words.findIndex((word) => /^(?:[|&#<>]|2>)/.test(word));
  return words
    .slice(0, end < 0 ? undefined : end)
    .map((word) => word.replace(/(['"])(.*?)\1/g, "$2"));
}

/** Nothing marks the end of a command in a sentence. It has no plain word after its subcommand. */
function inSentence(line: string): string[] {
  const words = wordsOf(line.split(/[.,;:](?:\s|$)|[)`"<]/)[0]!);
  let command: Command | undefined = program;
  const end = words.findIndex((word, at) => {
    if (command?.commands.length) {
      command = command.commands.find((each) => each.name() === word);
      return false;
    }
    const option = command?.options.find(({ long }) => long === words[at - 1]);
    return /^[a-z]+$/.test(word) && !option?.required;
  });
  return NOUNS.has(words[0]!) ? [] : words.slice(0, end < 0 ? undefined : end);
}

function commandsIn(text: string): string[][] {
  const starts = /(?<![\w./@:=-])ottla (?=[a-z]|--)/g;
  return [...text.matchAll(starts)].map(({ index }) => {
    const before = text.slice(Math.max(0, index - 6), index).replace(/npx $/, "");
    const rest = text.slice(index + "ottla ".length, index + 500);
    const [line = ""] = rest.replace(/\s*\\\n\s*/g, " ").split(/\n| {3}/);
    if (/[`"]$/.test(before)) return wordsOf(rest.split(before.at(-1)!)[0]!);
    return /[$|] $/.test(before) ? wordsOf(line) : inSentence(line);
  });
}

/** The texts that an expression may have. */
function textsOf(node): string[] {
  if (node?.type === "ConditionalExpression")
    return [node.consequent, node.alternate].flatMap(textsOf);
  if (node?.type === "TemplateLiteral")
    return [node.quasis.map(({ value }) => value.cooked).join(VALUE)];
  return [typeof node?.value === "string" ? node.value : VALUE];
}

/** The console builds its commands with these functions, from a subcommand, names and options. */
const BUILDERS = new Map([
  ["ottla", ""],
  ["commandLine", ""],
  ["schemaCommand", "schema "],
]);

function commandsInSource(path: string): string[][] {
  const source = textOf(path);
  if (!/ottla[ (]|commandLine\(|schemaCommand\(/.test(source)) return [];
  const found: string[][] = [];
  const onText = (node) => found.push(...textsOf(node).flatMap(commandsIn));
  new Visitor({
    Literal: onText,
    TemplateLiteral: onText,
    JSXText: onText,
    CallExpression({ callee, arguments: [name, , options] }) {
      if (!BUILDERS.has(callee.name)) return;
      const keys = (options?.properties ?? []).flatMap(({ key, computed }) =>
        key && !computed ? [key.name ?? key.value] : [],
      );
      const choices = textsOf(name).map((text) => wordsOf(BUILDERS.get(callee.name) + text));
      found.push(...choices);
      // An option without a value is left out, so it may belong to only one of the subcommands.
      for (const key of keys) {
        const lines = choices.map((words) => [...words, `${key.length > 1 ? "--" : "-"}${key}`]);
        found.push(lines.find((words) => problemsOf(words).length === 0) ?? lines[0]!);
      }
    },
  }).visit(parseSync(path, source).program);
  return found;
}

function problemsOf(words: readonly string[]): string[] {
  if (words.length === 0) return [];
  try {
    program.parse(words, { from: "user" });
    return [];
  } catch (thrown) {
    if (!(thrown instanceof CommanderError)) throw thrown;
    const isComputed = /unknown command '[A-Z]+'/.test(thrown.message);
    return isComputed || INCOMPLETE.test(thrown.code)
      ? []
      : [`ottla ${words.join(" ")}: ${thrown.message}`];
  }
}

it.each([
  "use `ottla config set`",
  "run ottla cluster repair first",
  "see ottla topic list --everything.",
  'run "ottla partition elect-leader --type dirty"',
  "$ ottla cluster describe now",
])("finds the mistake in: %s", (text) => {
  expect(commandsIn(text).flatMap(problemsOf)).toHaveLength(1);
});

const inFile = (path: string) => commandsIn(textOf(path));
/** Only code, without the tables that list subcommands as `a\|b`. */
const inPage = (path: string) =>
  (
    textOf(path).match(
      /`(?:npx )?ottla [^`|]*`|^ *(?:\$ (?:.*\| )?)?(?:npx )?ottla (?:.*\\\n)*.*/gm,
    ) ?? []
  ).flatMap(commandsIn);

it.each([
  ["messages", filesBelow("src", ".ts"), commandsInSource],
  ["console", [".ts", ".tsx"].flatMap((end) => filesBelow("console", end)), commandsInSource],
  ["help", ["--help"], () => commandsIn(help.match(/^ *\$ (?:.*\\\n)*.*/gm)!.join("\n"))],
  ["alerts", filesBelow("deploy/prometheus", "ml"), inFile],
  [
    "docs",
    ["README.md", ...filesBelow("docs", ".md").filter((path) => !path.includes("internals"))],
    inPage,
  ],
])("the commands in the %s parse", (_, paths, read) => {
  const all = paths.flatMap((path) => read(path).map((words) => ({ path, words })));
  expect(all.length).toBeGreaterThan(0);
  expect(
    all.flatMap(({ path, words }) => problemsOf(words).map((one) => `${path}: ${one}`)),
  ).toEqual([]);
});
