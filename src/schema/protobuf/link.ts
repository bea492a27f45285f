/** Resolves the type names of a descriptor, and checks the rules that the grammar cannot. */
import type {
  DescriptorProto,
  EnumDescriptorProto,
  FieldDescriptorProto,
  FileDescriptorProto,
} from "@bufbuild/protobuf/wkt";
import { errorAt, type SchemaError } from "../../core/model/schema-types.ts";
import { join, scopedNames, TYPE } from "./model.ts";

export class Linker {
  readonly spellings = new Map<object, readonly string[]>();
  readonly #types = new Map<string, { readonly type: number; readonly file: string }>();
  readonly #publicImports = new Map<string, readonly string[]>();
  /** The files whose types the file that is being linked can see. */
  #visible = new Set<string>();

  declare(file: FileDescriptorProto): void {
    const own = new Set<string>();
    const add = (name: string, type: number): void => {
      if (own.has(name)) throw invalid(name, "the name is defined twice");
      own.add(name);
      this.#types.set(name, { type, file: file.name });
    };
    const reexported = file.publicDependency.map((index) => file.dependency[index]!);
    this.#publicImports.set(file.name, reexported);
    for (const { enums, message, name } of scopesOf(file)) {
      if (message !== undefined) add(name, TYPE.message);
      for (const type of enums) add(join(name, type.name), TYPE.enum);
    }
  }

  link(file: FileDescriptorProto): void {
    this.#visible = new Set([file.name, ...file.dependency]);
    for (const name of this.#visible)
      for (const other of this.#publicImports.get(name) ?? []) this.#visible.add(other);
    for (const { enums, fields, message, name } of scopesOf(file)) {
      if (message !== undefined) checkFields(message, name);
      for (const field of fields) this.#linkField(field, name);
      for (const type of enums) {
        if (file.syntax === "proto3" && type.value[0]?.number !== 0) {
          throw invalid(join(name, type.name), "the first value of a proto3 enum must be 0");
        }
      }
    }
    for (const method of file.service.flatMap((service) => service.method)) {
      this.spellings.set(method, [method.inputType, method.outputType]);
      method.inputType = this.#resolve(method.inputType, file.package, method.name);
      method.outputType = this.#resolve(method.outputType, file.package, method.name);
    }
  }

  #linkField(field: FieldDescriptorProto, scope: string): void {
    if (field.extendee !== "") field.extendee = this.#resolve(field.extendee, scope, field.name);
    if (field.typeName === "") return;
    this.spellings.set(field, [field.typeName]);
    field.typeName = this.#resolve(field.typeName, scope, field.name);
    if (field.type !== TYPE.group) field.type = this.#types.get(field.typeName.slice(1))!.type;
  }

  #resolve(name: string, scope: string, user: string): string {
    // protoc sees only what the file imports. Other registries accept an indirect import too.
    const known = scopedNames(name, scope).filter((each) => this.#types.has(each));
    const found = known.find((each) => this.#visible.has(this.#types.get(each)!.file)) ?? known[0];
    if (found !== undefined) return `.${found}`;
    throw invalid(
      join(scope, user),
      `the type ${name} is not defined; define it, or import the file that does`,
    );
  }
}

interface Scope {
  readonly name: string;
  readonly message?: DescriptorProto;
  readonly fields: readonly FieldDescriptorProto[];
  readonly enums: readonly EnumDescriptorProto[];
}

function scopesOf(file: FileDescriptorProto): Scope[] {
  const scopes: Scope[] = [{ name: file.package, fields: file.extension, enums: file.enumType }];
  const visit = (message: DescriptorProto, outer: string): void => {
    const name = join(outer, message.name);
    scopes.push({
      name,
      message,
      fields: [...message.field, ...message.extension],
      enums: message.enumType,
    });
    for (const nested of message.nestedType) visit(nested, name);
  };
  for (const message of file.messageType) visit(message, file.package);
  return scopes;
}

function checkFields(message: DescriptorProto, scope: string): void {
  const names = new Set<string>();
  const numbers = new Map<number, string>();
  for (const { name, number } of message.field) {
    const path = join(scope, name);
    if (names.has(name)) throw invalid(path, "the message has two fields with this name");
    if (numbers.has(number))
      throw invalid(path, `the number ${number} is already used by ${numbers.get(number)}`);
    if (message.reservedName.includes(name)) throw invalid(path, "the name is reserved");
    if (message.reservedRange.some(({ end, start }) => number >= start && number < end)) {
      throw invalid(path, `the number ${number} is reserved`);
    }
    names.add(name);
    numbers.set(number, name);
  }
}

function invalid(path: string, problem: string): SchemaError {
  return errorAt("INVALID_SCHEMA", path, problem);
}
