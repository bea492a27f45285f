/** Loads each format's library on first use. */
import * as libraries from "./libraries.cts";

export interface Libraries {
  avsc: typeof import("avsc");
  ajvDraft4: typeof import("ajv");
  ajvDraft6: object;
  ajvDraft7: typeof import("ajv");
  ajv2019: typeof import("ajv");
  ajv2020: typeof import("ajv");
  ajvFormats: typeof import("ajv-formats");
  buf: typeof import("@bufbuild/protobuf");
  bufWire: typeof import("@bufbuild/protobuf/wire");
  bufWellKnown: typeof import("@bufbuild/protobuf/wkt");
}

const { load } = libraries as unknown as { load: typeof library };
const loaded: Partial<Libraries> = {};

export function library<Name extends keyof Libraries>(name: Name): Libraries[Name] {
  loaded[name] ??= load(name);
  return loaded[name] as Libraries[Name];
}
