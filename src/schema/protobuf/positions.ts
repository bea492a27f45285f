/** A record names its message by indexes: the positions among the messages of each scope. */
import type { DescFile, DescMessage, FileRegistry } from "@bufbuild/protobuf";
import type { DescriptorProto } from "@bufbuild/protobuf/wkt";
import { SchemaError } from "../../core/model/schema-types.ts";
import { listed } from "../json-text.ts";
import { join } from "./model.ts";

export interface IndexedMessage {
  readonly type: DescMessage;
  readonly indexes: readonly number[];
  /** Whether the entry type of a map comes before the message, or before one around it. */
  readonly followsMapEntry: boolean;
}

/** The messages that a record can have. A map's entry type takes a position, but is not one of them. */
export function messagesOf(main: DescFile, registry: FileRegistry): IndexedMessage[] {
  const { proto } = isWrapper(main) ? main.dependencies[0]! : main;
  const visit = (types: readonly DescriptorProto[], outer?: IndexedMessage): IndexedMessage[] => {
    let followsMapEntry = outer?.followsMapEntry ?? false;
    return types.flatMap(({ name, nestedType }, index) => {
      const type = registry.getMessage(join(outer?.type.typeName ?? proto.package, name));
      if (type === undefined) {
        followsMapEntry = true;
        return [];
      }
      const message = { type, followsMapEntry, indexes: [...(outer?.indexes ?? []), index] };
      return [message, ...visit(nestedType, message)];
    });
  };
  return visit(proto.messageType);
}

/** For Confluent's serializers, a file with nothing but one public import stands for that file. */
function isWrapper({ enums, messages, proto }: DescFile): boolean {
  const isEmpty = messages.length + enums.length === 0;
  return isEmpty && proto.dependency.length === 1 && proto.publicDependency.length === 1;
}

/** Takes a full name, the end of one, or indexes such as "1.0". */
export function findMessage(
  messages: readonly IndexedMessage[],
  name: string | undefined,
): IndexedMessage {
  const found =
    messages.find(({ type }) => name === undefined || type.typeName === name) ??
    messages.find(({ indexes }) => indexes.join(".") === name) ??
    messages.find(({ type }) => `.${type.typeName}`.endsWith(`.${name?.replace(/^\./, "")}`));
  if (found !== undefined) return found;
  const known = listed(messages.map(({ type }) => type.typeName));
  throw new SchemaError(
    "INVALID_VALUE",
    `the schema has no message${known && ` ${name}; it has ${known}`}`,
  );
}
