import { createRequire } from "node:module";
import { expect, test } from "vitest";
import { FILE_DESCRIPTORS } from "../../../../src/gen/ottla.descriptor.js";

const { FileDescriptorProto } = createRequire(import.meta.url)("protobufjs/ext/descriptor");
const files = FILE_DESCRIPTORS.map((file) =>
  FileDescriptorProto.decode(Buffer.from(file, "base64")),
);
const names = (list: { name: string }[]) => list.map(({ name }) => name);

test("reflection describes the health service beside Ottla's", () => {
  expect(files.map((file) => [file.name, names(file.service)])).toEqual([
    ["ottla/v1/ottla.proto", expect.arrayContaining(["Log", "Admin", "Groups"])],
    ["grpc/health/v1/health.proto", ["Health"]],
  ]);
});

test("map entries are named as protoc names them", () => {
  const nested = files.flatMap((file) => file.messageType).flatMap((type) => type.nestedType);
  expect(new Set(names(nested))).toEqual(
    new Set([
      "ConfigsEntry",
      "OriginsEntry",
      "OverridesEntry",
      "OwnSettingsEntry",
      "SettingsEntry",
      "StatusesEntry",
    ]),
  );
});
