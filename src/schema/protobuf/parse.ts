/** Loads a Protobuf schema and its imports, each from text or from a base64 descriptor. */
import type { FileRegistry } from "@bufbuild/protobuf";
import type { FileDescriptorProto } from "@bufbuild/protobuf/wkt";
import { type ResolvedReference, SchemaError } from "../../core/model/schema-types.ts";
import { inReference } from "../format.ts";
import { library } from "../library.ts";
import { builtInText, wellKnownFile } from "./built-in.ts";
import { Linker } from "./link.ts";
import { MAIN_FILE, type ProtobufSchema } from "./model.ts";
import { applyOption } from "./options.ts";
import { parseText, type TextOption } from "./parse-text.ts";
import { printFile } from "./print.ts";
import { printConstant } from "./tokens.ts";

export function parseProtobuf(
  text: string,
  references: readonly ResolvedReference[],
): ProtobufSchema {
  const loader = new Loader(new Map(references.map(({ name, schema }) => [name, schema])));
  const { linker, unresolved, unresolvedInReferences } = loader;
  try {
    loader.load(MAIN_FILE, text);
  } catch (thrown) {
    // An unknown import is the likely cause of an undefined type.
    throw unresolved[0] ?? unresolvedInReferences[0] ?? thrown;
  }
  const registry = loader.registry();
  return { registry, file: registry.getFile(MAIN_FILE)!, spellings: linker.spellings, unresolved };
}

class Loader {
  readonly linker = new Linker();
  readonly unresolved: SchemaError[] = [];
  /** They are no fault of the main file, whose author cannot change a registered reference. */
  readonly unresolvedInReferences: SchemaError[] = [];
  readonly #references: ReadonlyMap<string, string>;
  /** Each file comes after its imports. */
  readonly #files = new Map<string, FileDescriptorProto>();
  readonly #loading = new Set<string>();

  constructor(references: ReadonlyMap<string, string>) {
    this.#references = references;
  }

  registry(...more: FileDescriptorProto[]): FileRegistry {
    const { create, createFileRegistry } = library("buf");
    const file = [...this.#files.values(), ...more];
    return createFileRegistry(create(library("bufWellKnown").FileDescriptorSetSchema, { file }));
  }

  load(name: string, source: string): void {
    if (source.trim() === "") throw new SchemaError("INVALID_SCHEMA", "the schema is empty");
    this.#loading.add(name);
    const isBase64 = /^[A-Za-z0-9+/]+={0,2}$/.test(source.trim());
    const { options, proto } = parseText(name, isBase64 ? this.#textOf(name, source) : source);
    this.#import(proto);
    this.linker.declare(proto);
    this.linker.link(proto);
    this.#files.set(name, proto);
    // The built-in options come first, because they decide how the file's own options are encoded.
    for (const isCustom of [false, true]) {
      const chosen = options.filter((option) => usesExtensions(option) === isCustom);
      if (chosen.length === 0) continue;
      const registry = isCustom ? this.registry() : library("buf").createRegistry();
      for (const option of chosen) applyOption(option, proto.package, registry);
    }
  }

  /** A descriptor is printed and then parsed, so that both forms get the same checks and result. */
  #textOf(name: string, base64: string): string {
    const proto = descriptorOf(base64);
    proto.name = name;
    this.#import(proto);
    const linker = new Linker();
    for (const file of [...this.#files.values(), proto]) linker.declare(file);
    linker.link(proto);
    return printFile(proto, this.registry(proto));
  }

  #import(proto: FileDescriptorProto): void {
    // Generated code lacks the files of `import option`, so serializers do not register them.
    const optional = proto.optionDependency.filter(
      (name) => this.#references.has(name) || (wellKnownFile(name) ?? builtInText(name)),
    );
    for (const name of [...proto.dependency, ...optional]) {
      if (this.#files.has(name)) continue;
      const refusal = (reason: string) =>
        new SchemaError("INVALID_SCHEMA", `the import "${name}" ${reason}`, name);
      if (this.#loading.has(name)) throw refusal("is circular");
      const wellKnown = wellKnownFile(name);
      const source = this.#references.get(name) ?? builtInText(name);
      if (wellKnown !== undefined) {
        this.#import(wellKnown);
        this.linker.declare(wellKnown);
        this.#files.set(name, wellKnown);
      } else if (source !== undefined) inReference(name, () => this.load(name, source));
      else {
        const isOwn = proto.name === MAIN_FILE;
        const place = isOwn ? "" : `of the reference ${proto.name} `;
        (isOwn ? this.unresolved : this.unresolvedInReferences).push(
          refusal(`${place}is unknown; register that file, and add a reference with this name`),
        );
        this.load(name, 'syntax = "proto3";');
      }
    }
  }
}

function usesExtensions({ name, value }: TextOption): boolean {
  return name.some((part) => part.startsWith("(")) || printConstant(value).includes("[");
}

function descriptorOf(base64: string): FileDescriptorProto {
  try {
    return library("buf").fromBinary(
      library("bufWellKnown").FileDescriptorProtoSchema,
      Buffer.from(base64, "base64"),
    );
  } catch (thrown) {
    const reason = (thrown as Error).message;
    throw new SchemaError(
      "INVALID_SCHEMA",
      `the schema is neither .proto text nor a base64 FileDescriptorProto (${reason})`,
    );
  }
}
