import { listOf, type Referenced, Walk } from "./walk.ts";

interface Field {
  readonly name: string;
  readonly type: string;
  readonly repeated: boolean;
  readonly keyType: string | undefined;
}

/** A message, or an enum with its values as fields. */
interface Definition {
  readonly name: string;
  readonly isEnum: boolean;
  readonly fields: Field[];
}

/** Comments, strings and field options, which may hold any character. */
const NOISE = /\/\/.*|\/\*[\s\S]*?\*\/|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'/g;
const FIELD =
  /^(?:(repeated|optional|required) )?(?:map ?< ?(\w+) ?, ?([\w.]+) ?> ?|([\w.]+) )?(\w+) ?= ?-?\d/;
const NUMBER = /^(?:double|float|(?:[su]?int|s?fixed)(?:32|64))$/;
const WRAPPER = /^\.?google\.protobuf\.(Double|Float|U?Int(?:32|64)|Bool|String|Bytes)Value$/;

/** Reads the text as the registry prints it, which has already checked it. */
function definitionsOf(text: string): Definition[] {
  const found: Definition[] = [];
  // A oneof adds only its first field to its message. Other blocks add nothing.
  const blocks: { owner: Definition | undefined; free: number }[] = [];
  let space = "";
  for (const piece of text.replace(NOISE, " ").split(/(?<=[{};])/)) {
    const statement = piece.trim().replace(/\s+/g, " ");
    const block = blocks.at(-1);
    const [, kind, name] = /\b(message|enum|oneof) (\w+) ?\{$/.exec(statement) ?? [];
    const [, label, keyType, valueType, type, field] = FIELD.exec(statement) ?? [];
    if (field !== undefined && type !== "option" && block && block.free-- > 0) {
      const repeated = label === "repeated";
      block.owner?.fields.push({ name: field, type: valueType ?? type ?? "", repeated, keyType });
    }
    if (kind === "oneof") blocks.push({ owner: block?.owner, free: 1 });
    else if (kind !== undefined) {
      const owner = {
        name: `${block?.owner?.name ?? space}.${name}`,
        isEnum: kind === "enum",
        fields: [],
      };
      found.push(owner);
      blocks.push({ owner, free: Infinity });
    } else if (statement.endsWith("{")) blocks.push({ owner: undefined, free: 0 });
    else if (statement.endsWith("}")) blocks.pop();
    else space = /^package [\w.]+/.exec(statement)?.[0].replace("package ", ".") ?? space;
  }
  return found;
}

function scalar(type: string): unknown {
  if (type === "bool") return false;
  if (type === "string" || type === "bytes") return "";
  return NUMBER.test(type) ? 0 : undefined;
}

/** The template is of the first message, with which the broker encodes. */
export function protobufTemplate(text: string, referenced: Referenced, nowMs: number): unknown {
  const own = definitionsOf(text);
  const all = [...[...referenced.values()].flatMap(definitionsOf), ...own];
  const named = new Map(all.map((each) => [each.name, each]));
  const walk = new Walk();
  function resolved(type: string, scope: string): unknown {
    const wrapped = WRAPPER.exec(type)?.[1]?.toLowerCase();
    const value = scalar(wrapped ?? type);
    if (value !== undefined) return value;
    if (type.endsWith("google.protobuf.Timestamp")) return new Date(nowMs).toISOString();
    if (type.endsWith("google.protobuf.Duration")) return "0s";
    const scopes = scope.split(".").map((_, index, parts) => parts.slice(0, index + 1).join("."));
    const nearest = scopes.map((each) => `${each}.${type}`).findLast((each) => named.has(each));
    return sample(named.get(nearest ?? type));
  }
  function sample(definition: Definition | undefined): unknown {
    if (definition === undefined || definition.isEnum) return definition?.fields[0]?.name;
    return walk.into(definition, () =>
      Object.fromEntries(
        definition.fields.map(({ keyType, name, repeated, type }) => {
          const value = resolved(type, definition.name);
          if (keyType !== undefined) return [name, { [`${scalar(keyType)}` || "key"]: value }];
          return [name, repeated ? listOf(value) : value];
        }),
      ),
    );
  }
  return sample(own.find(({ isEnum }) => !isEnum));
}
