// This file is CommonJS because only `require` is lazy, synchronous and followed by bundlers.
// Vitest runs it as plain JavaScript, so it has no type annotations.
// Bundlers accept a package that is not installed only if its `require` stands in a `try` block.
exports.load = (name = "") => {
  try {
    switch (name) {
      case "avsc":
        return require("avsc/lib/utils.js");
      case "ajvDraft4":
        return require("ajv-draft-04");
      case "ajvDraft6":
        return require("ajv/dist/refs/json-schema-draft-06.json");
      case "ajvDraft7":
        return require("ajv");
      case "ajv2019":
        return require("ajv/dist/2019.js");
      case "ajv2020":
        return require("ajv/dist/2020.js");
      case "ajvFormats":
        return require("ajv-formats");
      case "buf":
        return require("@bufbuild/protobuf");
      case "bufWire":
        return require("@bufbuild/protobuf/wire");
      case "bufWellKnown":
        return require("@bufbuild/protobuf/wkt");
    }
  } catch (cause) {
    throw new Error(`the library ${name} cannot be loaded`, { cause });
  }
};
