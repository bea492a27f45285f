/** Finds the declarations behind a module's names, through imports and re-exports. */
import { dirname, join } from "node:path/posix";
import { type Node, type ParseResult, parseSync, type Span } from "oxc-parser";
import { textOf } from "../tidy/source-files.ts";

export interface Declared {
  readonly name: string;
  readonly node: Node;
  readonly comment: string;
  readonly source: Source;
}

export class Source {
  static readonly #opened = new Map<string, Source>();
  readonly #file: string;
  readonly #text: string;
  readonly #parsed: ParseResult;

  /** Parses each file once, so nodes can be compared by identity. */
  static open(file: string): Source {
    const source = Source.#opened.get(file) ?? new Source(file);
    Source.#opened.set(file, source);
    return source;
  }

  private constructor(file: string) {
    this.#file = file;
    this.#text = textOf(file);
    this.#parsed = parseSync(file, this.#text, { preserveParens: false });
  }

  exports(): readonly Declared[] {
    return this.#parsed.module.staticExports
      .flatMap(({ entries }) => entries)
      .flatMap(({ exportName, importName, localName, moduleRequest }) => {
        const { name } = exportName;
        const from = moduleRequest === null ? undefined : this.#follow(moduleRequest.value);
        if (name === null) return from?.exports() ?? [];
        const found = from
          ? from.exports().find((each) => each.name === importName.name)
          : this.find(localName.name ?? name);
        return found ? [{ ...found, name }] : [];
      });
  }

  /** Undefined for a global, or for a name from another package. */
  find(name: string): Declared | undefined {
    for (const statement of this.#parsed.program.body) {
      const inner = statement.type === "ExportNamedDeclaration" ? statement.declaration : statement;
      const node = inner?.type === "VariableDeclaration" ? inner.declarations[0] : inner;
      if (node && "id" in node && node.id?.type === "Identifier" && node.id.name === name) {
        return { name, node, comment: this.commentOn(statement), source: this };
      }
    }
    for (const { entries, moduleRequest } of this.#parsed.module.staticImports) {
      const entry = entries.find(({ localName }) => localName.value === name);
      if (entry === undefined) continue;
      const exported = this.#follow(moduleRequest.value)?.exports();
      return exported?.find((each) => each.name === entry.importName.name);
    }
    return undefined;
  }

  /** The code on one line, without comments, `readonly` or trailing separators. */
  code({ start, end }: Span): string {
    return this.#text
      .slice(start, end)
      .replace(/\/\*.*?\*\/|\/\/[^\n]*|\breadonly /gs, "")
      .replace(/\s+/g, " ")
      .replace(/(?<=[(<]) |,? (?=[)>])|[,;](?= }|$)|(?<=: )\| /g, "")
      .trim();
  }

  /** The first paragraph of the node's doc comment, on one line. */
  commentOn({ start }: Span): string {
    const comment = this.#parsed.comments.findLast(({ end }) => end <= start);
    if (comment?.type !== "Block" || this.#text.slice(comment.end, start).trim() !== "") return "";
    const [paragraph = ""] = comment.value.replace(/^ *\*/gm, "").trim().split("\n\n");
    return paragraph.replace(/\s+/g, " ");
  }

  #follow(specifier: string): Source | undefined {
    if (!specifier.startsWith(".")) return undefined;
    return Source.open(join(dirname(this.#file), specifier));
  }
}
