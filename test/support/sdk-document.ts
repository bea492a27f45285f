/** docs/sdk-reference.md, made from the entry points' types and doc comments. */
import type { Function as FunctionNode, Node, TSMethodSignature } from "oxc-parser";
import { textOf } from "../tidy/source-files.ts";
import { type Declared, Source } from "./declarations.ts";

const PREAMBLE = `# SDK reference

This page is generated from the types, and [Node SDK](sdk.md) is the guide. Your editor also shows type parameters, and the
types of arguments. Names that end in \`Ms\` are milliseconds, and booleans default to false unless stated.
An \`options?\` without a type is [CallOptions](#calloptions).`;

/** A parameter that is neither options, a callback, an object literal nor a union. */
const PLAIN_PARAMETER = /^(?!options)(\w+\??): [\w.]+(?<!Options)(?:<.*>|\[\])?$/;

/** Words that tell a reader nothing beyond a member's signature. */
const FILLER = "a an the of this that its s to for all each and add return match call";

/** One line of a list. */
interface Member {
  readonly name: string;
  readonly code: string;
  readonly comment: string;
}

export function renderSdkDocument(): string {
  const entries = entryPoints();
  const exported = entries.flatMap(({ declared }) => declared);
  const isFirst = (each: Declared) => exported.find(({ node }) => node === each.node) === each;
  const options = exported.filter((each) => each.name.endsWith("Options") && isFirst(each));
  const parts = entries.flatMap(({ title, declared }) => {
    const own = declared.filter(isFirst).sort((left, right) => (left.name < right.name ? -1 : 1));
    return [
      `## ${title}`,
      listOf(own.flatMap(functionsOf)),
      ...own
        .filter((each) => !options.includes(each))
        .flatMap((each) => classSection(each, options)),
      ...own
        .filter((each) => options.includes(each))
        .flatMap((each) => optionsSection(each, options)),
    ];
  });
  const contents = entries.map(({ title }) => `[\`${title}\`](#${title.replace("/", "")})`);
  return `${[PREAMBLE, contents.join(", "), ...parts].filter(Boolean).join("\n\n")}\n`;
}

function entryPoints(): { title: string; declared: readonly Declared[] }[] {
  const exports: Record<string, { default?: string }> = JSON.parse(textOf("package.json")).exports;
  return Object.entries(exports).flatMap(([path, target]) => {
    if (target.default === undefined) return [];
    const file = target.default.replace(/^\.\/dist(.*)\.js$/, "src$1.ts");
    return [{ title: `ottla${path.slice(1)}`, declared: Source.open(file).exports() }];
  });
}

/** A function, or the members of a constant such as `serializers`. */
function functionsOf({ name, node, comment, source }: Declared): Member[] {
  if (node.type === "FunctionDeclaration" || node.type === "TSDeclareFunction") {
    return [{ name, code: name + signatureOf(node, source), comment }];
  }
  if (node.type !== "VariableDeclarator") return [];
  const value = node.init?.type === "TSAsExpression" ? node.init.expression : node.init;
  if (value?.type !== "ObjectExpression") return [{ name, code: name, comment }];
  return value.properties.flatMap((each) => {
    if (each.type !== "Property") return [];
    const code = `${name}.${source.code(each.key)}`;
    return [{ name: code, code, comment: source.commentOn(each) }];
  });
}

/** A class, or an interface that has methods. */
function classSection({ name, node, source }: Declared, options: readonly Declared[]): string[] {
  if (node.type !== "ClassDeclaration" && node.type !== "TSInterfaceDeclaration") return [];
  const body: readonly Node[] = node.body.body;
  if (!body.some(({ type }) => type.includes("Method"))) return [];
  const members = body
    .flatMap((each) => memberOf(each, source))
    .filter((each) => !(name.endsWith("Error") && each.name === "constructor"))
    .map((each) => ({ ...each, comment: summaryOf(each, name) }));
  const words = new Set(members.flatMap(({ code }) => code.split(/\W+/)));
  const links = [...words].flatMap((word) => linkTo(source.find(word), options) ?? []);
  const base = node.type === "ClassDeclaration" ? node.superClass : node.extends[0];
  const notes = [
    base && `Extends \`${source.code(base)}\`.`,
    links.length > 0 && `Takes ${links.join(", ")}.`,
  ];
  return [`### ${name}`, notes.filter(Boolean).join(" "), listOf(members)];
}

/** The comment's first sentence, unless it only restates the signature. */
function summaryOf({ code, comment }: Member, owner: string): string {
  const stemsOf = (text: string): string[] =>
    (text.match(/[A-Z]+s?(?![a-z])|[A-Z]?[a-z]+|\d+/g) ?? []).map((word) =>
      word.toLowerCase().replace(/s$/, ""),
    );
  const sentence = comment.replace(/(?<=\.) .*/, "");
  const known = new Set(stemsOf(`${FILLER} ${owner} ${code}`));
  return stemsOf(sentence).every((stem) => known.has(stem)) ? "" : sentence;
}

/** Links to the bases that have a section of their own, and lists the members of the others. */
function optionsSection(declared: Declared, sections: readonly Declared[]): string[] {
  const links = new Set<string>();
  const choices: string[] = [];
  const inherited = (reference: Node, source: Source): Member[] => {
    const code = source.code(reference);
    const base = source.find(code.replace(/<.*/, ""));
    const link = linkTo(base, sections);
    if (base !== undefined && link === undefined) return membersOf(base.node, base.source);
    links.add(link ?? `\`${code}\``);
    return [];
  };
  const membersOf = (node: Node, source: Source): Member[] => {
    const all = (nodes: readonly Node[]) => nodes.flatMap((each) => membersOf(each, source));
    switch (node.type) {
      case "TSInterfaceDeclaration":
        return all([...node.body.body, ...node.extends]);
      case "TSTypeAliasDeclaration":
        return all([node.typeAnnotation]);
      case "TSIntersectionType":
        return all(node.types);
      case "TSUnionType": {
        const branches = node.types.map((each) => all([each]).map(({ name }) => `\`${name}\``));
        const differs = (name: string) => branches.some((names) => !names.includes(name));
        const own = branches.map((names) => names.filter(differs).join(" and "));
        choices.push(`Give either ${own.join(", or ")}.`);
        return all(node.types);
      }
      case "TSTypeLiteral":
        return all(node.members);
      case "TSInterfaceHeritage":

      case "TSTypeReference":
        return inherited(node, source);
      default:
        return memberOf(node, source);
    }
  };
  const list = listOf(membersOf(declared.node, declared.source));
  const bases = links.size === 0 ? "" : `Includes ${[...links].join(", ")}.`;
  return [`### ${declared.name}`, bases, ...choices, list];
}

/** Nothing for a member that is private, internal or named by a symbol. */
function memberOf(node: Node, source: Source): Member[] {
  if (!("key" in node && "computed" in node) || node.computed || node.key.type !== "Identifier")
    return [];
  const { name } = node.key;
  const comment = source.commentOn(node);
  const isPrivate = "accessibility" in node && node.accessibility === "private";
  if (isPrivate || comment.includes("@internal")) return [];
  if (node.type === "MethodDefinition" || node.type === "TSMethodSignature") {
    const signature = signatureOf(node.type === "MethodDefinition" ? node.value : node, source);
    const prefix = node.static ? "static " : "";
    return [
      {
        name,
        code: prefix + name + (node.kind === "get" ? signature.slice(2) : signature),
        comment,
      },
    ];
  }
  if (!("typeAnnotation" in node) || !node.typeAnnotation) return [];
  const code = source.code({ start: node.key.start, end: node.typeAnnotation.end });
  if (/\?: (?:undefined|never)$/.test(code)) return [];
  return [{ name, code: node.optional ? code.replace(/ \| undefined$/, "") : code, comment }];
}

function signatureOf(
  { params, returnType }: FunctionNode | TSMethodSignature,
  source: Source,
): string {
  const parameters = params.map((each) => {
    const isOptional = each.type === "AssignmentPattern";
    const code = source.code(isOptional ? each.left : each).replace(/^\{.*?\}/, "options");
    const shown = simplified(code).replace(PLAIN_PARAMETER, "$1").replace(": CallOptions", "");
    return isOptional ? shown.replace(/^\w+/, "$&?") : shown;
  });
  return `(${parameters.join(", ")})${returnType ? source.code(returnType) : ""}`;
}

/** `Promise<Message<Key, Value>>` becomes `Promise<Message>`, and `(value: Value)` becomes `(value)`. */
function simplified(code: string): string {
  const shorter = code
    .replace(/\b(\w+): \1(?=[,)])/gi, "$1")
    .replace(/(\?: \w+) \| undefined/g, "$1")
    .replace(/(?:NoInfer|NonNullable|Readonly)<([^<>]*(?:<[^<>]*>)?)>/g, "$1")
    .replace(/<(?:Out|New)?Key(?:, (?:Out)?Value(?:, \w+)*| \| null)?>/g, "");
  return shorter === code ? code : simplified(shorter);
}

/** Members with the same comment share an entry. */
function listOf(members: readonly Member[]): string {
  const lines = members.map((member) => {
    const alike = members.filter(
      (each) => each === member || (each.comment !== "" && each.comment === member.comment),
    );
    const codes = new Set(alike.map(({ code }) => `\`${simplified(code)}\``));
    const text = member.comment.replace(" Default false.", "");
    const comment = member.name.endsWith("Ms") ? text.replace(", in ms.", ".") : text;
    return `- ${[...codes].join(", ")}${comment && `<br>\n  ${comment}`}`;
  });
  return [...new Set(lines)].join("\n");
}

/** Two entry points can export the same name. The second heading's anchor then ends in `-1`. */
function linkTo(target: Declared | undefined, sections: readonly Declared[]): string | undefined {
  const section = sections.find(({ node }) => node === target?.node);
  if (section === undefined) return undefined;
  const index = sections.filter(({ name }) => name === section.name).indexOf(section);
  return `[${section.name}](#${section.name.toLowerCase()}${index === 0 ? "" : `-${index}`})`;
}
