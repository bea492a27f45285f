// This file is CommonJS because only `require` is lazy, synchronous and followed by bundlers.
exports.avsc = () => require("avsc");
exports.ajvDraft4 = () => require("ajv-draft-04");
exports.ajvDraft6 = () => require("ajv/dist/refs/json-schema-draft-06.json");
exports.ajvDraft7 = () => require("ajv");
exports.ajv2019 = () => require("ajv/dist/2019.js");
exports.ajv2020 = () => require("ajv/dist/2020.js");
exports.ajvFormats = () => require("ajv-formats");
exports.buf = () => require("@bufbuild/protobuf");
exports.bufWire = () => require("@bufbuild/protobuf/wire");
exports.bufWellKnown = () => require("@bufbuild/protobuf/wkt");
