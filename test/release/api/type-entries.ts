/**
 * Snapshot entries for the package's TypeScript API. The compiler resolves each export to its
 * structure, so the files, comments and names of inner declarations do not matter.
 *
 * An entry's name is a path from an export: `.x` is a property, `(0)` a parameter, `()` a result,
 * `[]` an element, `<0>` a type argument and ` new` a constructor. Its facts are the members of
 * the type's union. An optional property or parameter has the member `undefined`.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  API,
  type Checker,
  SignatureKind,
  SymbolFlags,
  type Type,
  type Symbol as TypeSymbol,
} from "typescript/sync";
import { REPOSITORY } from "../builds.ts";
import type { Entry } from "./entry.ts";

/** The simulator replaces the transport. Its messages are covered by the .proto entries. */
const OPAQUE = /(?:\.environment|:ClientEnvironment)\.transport$/;

/** Their generic methods return each other without end, so each is expanded only at its own export. */
const BUILDERS = /^(?:Stream|Table|(?:Time|Session)WindowedStream|WindowedTable)$/;

type PackageEntry = { types: string } | { import: { types: string } };

export function typeEntries(root: string): Entry[] {
  const manifest: { name: string; exports: Record<string, PackageEntry> } = JSON.parse(
    readFileSync(join(root, "package.json"), "utf8"),
  );
  const modules = Object.entries(manifest.exports)
    .filter(([path]) => !path.endsWith(".json"))
    .map(([path, entry]) => ({
      name: manifest.name + path.slice(1),
      file: join(root, ("import" in entry ? entry.import : entry).types),
    }));
  const directory = mkdtempSync(join(tmpdir(), "ottla-types-"));
  const config = join(directory, "tsconfig.json");
  const compilerOptions = {
    strict: true,
    module: "nodenext",
    lib: ["es2025", "esnext.disposable"],
    types: ["node"],
    typeRoots: [join(REPOSITORY, "node_modules", "@types")],
  };
  writeFileSync(
    config,
    JSON.stringify({ compilerOptions, files: modules.map(({ file }) => file) }),
  );
  const api = new API({ cwd: directory });
  try {
    const project = api.createSnapshot({ openProjects: [config] }).getConfiguredProject(config)!;
    const { checker, program } = project;
    const walker = new TypeWalker(checker);
    for (const { name, file } of modules) {
      const module = checker.getSymbolAtLocation(program.getSourceFile(file)!)!;
      const typeOnly = typeOnlyExports(file);
      for (const exported of checker.getExportsOfModule(module)) {
        const isAlias = (exported.flags & SymbolFlags.Alias) !== 0;
        const symbol = isAlias ? checker.getAliasedSymbol(exported) : exported;
        if (symbol.flags & SymbolFlags.Value && !typeOnly.has(exported.name)) {
          walker.walk(`value ${name}:${exported.name}`, checker.getTypeOfSymbol(symbol)!);
        }
        if (symbol.flags & SymbolFlags.Type) {
          walker.walk(`type ${name}:${exported.name}`, checker.getDeclaredTypeOfSymbol(symbol));
        }
      }
    }
    return walker.entries();
  } finally {
    api.close();
    rmSync(directory, { recursive: true, force: true });
  }
}

/** A class that is exported with `type` has no value at run time. */
function typeOnlyExports(file: string): ReadonlySet<string> {
  const clauses = [...readFileSync(file, "utf8").matchAll(/^export (type )?\{([^}]*)\}/gm)];
  const items = clauses.flatMap(([, all, list = ""]) =>
    list.split(",").filter((item) => all !== undefined || /^\s*type /.test(item)),
  );
  return new Set(items.map((item) => item.trim().split(" ").at(-1)!));
}

class TypeWalker {
  readonly #checker: Checker;
  readonly #facts = new Map<string, Set<string>>();

  constructor(checker: Checker) {
    this.#checker = checker;
  }

  entries(): Entry[] {
    return [...this.#facts].map(([path, facts]) => [path, [...facts]]);
  }

  walk(path: string, type: Type, ancestors: readonly number[] = []): void {
    const members = type.isUnionType() ? type.getTypes() : [type];
    const variants = members.map((member) => this.#walkMember(path, member, ancestors));
    // A property that only some variants of a union have is optional.
    const objects = variants.filter((names) => names !== undefined);
    for (const name of objects.flat()) {
      if (!objects.every((names) => names.includes(name))) this.#add(name, "undefined");
    }
  }

  /** Returns the paths of the properties if the type is an object of this package. */
  #walkMember(path: string, type: Type, ancestors: readonly number[]): string[] | undefined {
    const checker = this.#checker;
    const inner = [...ancestors, type.id];
    // Ids and offsets are primitives with an optional tag.
    const primitive = type.isIntersectionType()
      ? type.getTypes().find((part) => part.isIntrinsicType())
      : undefined;
    if (primitive !== undefined || !(type.isObjectType() || type.isIntersectionType())) {
      this.#add(path, checker.typeToString(primitive ?? type));
      return undefined;
    }
    const symbol = type.getSymbol();
    if (type.isTypeReference() && checker.isArrayLikeType(type)) {
      this.#add(path, "array");
      for (const each of checker.getTypeArguments(type)) this.walk(`${path}[]`, each, inner);
      return undefined;
    }
    // Mapped types such as Partial and Record are declared in the library, but have no name there.
    const isLibrary = symbol !== undefined && isExternal(symbol) && !symbol.name.startsWith("__");
    const isBuilder = symbol !== undefined && ancestors.length > 0 && BUILDERS.test(symbol.name);
    if (isLibrary || isBuilder) {
      this.#add(path, symbol.name);
      // The type arguments of byte arrays come from the library's defaults.
      if (type.isTypeReference() && !["Buffer", "Uint8Array"].includes(symbol.name)) {
        const count = (type.getTarget() as Type & Generic).getLocalTypeParameters().length;
        for (const [index, each] of checker.getTypeArguments(type).slice(0, count).entries()) {
          this.walk(`${path}<${index}>`, each, inner);
        }
      }
      return undefined;
    }
    this.#add(path, "object");
    if (ancestors.includes(type.id) || OPAQUE.test(path)) return undefined;
    this.#walkSignatures(path, type, inner);
    for (const { keyType, valueType } of checker.getIndexInfosOfType(type)) {
      this.walk(`${path}[${checker.typeToString(keyType)}]`, valueType, inner);
    }
    const properties = checker.getPropertiesOfType(type).filter(isPublic);
    return properties.map((property) => {
      // The compiler numbers well-known symbols: `__@asyncDispose@12`.
      const name = `${path}.${property.name.replace(/^__(@\w+)@\d+$/, "$1")}`;
      this.walk(name, checker.getTypeOfSymbol(property)!, inner);
      return name;
    });
  }

  #walkSignatures(path: string, type: Type, ancestors: readonly number[]): void {
    const checker = this.#checker;
    const kinds = [
      [SignatureKind.Call, path],
      [SignatureKind.Construct, `${path} new`],
    ] as const;
    for (const [kind, name] of kinds) {
      for (const signature of checker.getSignaturesOfType(type, kind)) {
        this.#add(name, "object");
        for (const [index, parameter] of signature.getParameters().entries()) {
          this.walk(`${name}(${index})`, checker.getTypeOfSymbol(parameter)!, ancestors);
        }
        this.walk(`${name}()`, checker.getReturnTypeOfSignature(signature)!, ancestors);
      }
    }
  }

  #add(path: string, fact: string): void {
    this.#facts.set(path, (this.#facts.get(path) ?? new Set<string>()).add(fact));
  }
}

interface Generic {
  getLocalTypeParameters(): readonly Type[];
}

function isExternal(symbol: TypeSymbol): boolean {
  return symbol.declarations.some(({ path }) => /\/(?:@types\/|lib\.[\w.]+\.d\.ts$)/.test(path));
}

/** Leaves out private fields and what a class inherits from Error. */
function isPublic(property: TypeSymbol): boolean {
  return !property.name.includes("#") && property.name !== "prototype" && !isExternal(property);
}
