/** Validation by ajv. ajv escapes property names and constants in the code that it generates. */
import type { Ajv, ErrorObject, Options } from "ajv";
import { errorAt, type SchemaError } from "../../core/model/schema-types.ts";
import { listed, printJson } from "../json-text.ts";
import { library } from "../library.ts";
import type { Draft, Node } from "./model.ts";
import { patternOf } from "./patterns.ts";

const OPTIONS: Options = { strict: false, logger: false, ownProperties: true };
const META_SCHEMAS: Record<Draft, string> = {
  4: "http://json-schema.org/draft-04/schema",
  6: "http://json-schema.org/draft-06/schema",
  7: "http://json-schema.org/draft-07/schema",
  2019: "https://json-schema.org/draft/2019-09/schema",
  2020: "https://json-schema.org/draft/2020-12/schema",
};
const LIBRARIES = {
  4: "ajvDraft4",
  6: "ajvDraft7",
  7: "ajvDraft7",
  2019: "ajv2019",
  2020: "ajv2020",
} as const;
const checkers = new Map<Draft, Ajv>();

function createAjv(draft: Draft, options: Options): Ajv {
  const Validator = library(LIBRARIES[draft]).default as unknown as typeof Ajv;
  return new Validator(options);
}

/** Throws unless the document is a valid schema of its draft. */
export function checkAgainstDraft(document: unknown, draft: Draft): void {
  let ajv = checkers.get(draft);
  if (ajv === undefined) {
    ajv = createAjv(draft, OPTIONS);
    if (draft === 6) ajv.addMetaSchema(library("ajvDraft6"));
    checkers.set(draft, ajv);
  }
  if (ajv.validate(META_SCHEMAS[draft], document)) return;
  const error = ajv.errors![0]!;
  throw errorAt("INVALID_SCHEMA", `#${error.instancePath}`, problemOf(error));
}

/** The result returns the first reason why plain data does not fit, if there is one. */
export function validatorOf(root: Node): (value: unknown) => SchemaError | undefined {
  const document = documentOf(root);
  const ajv = createAjv(2020, {
    ...OPTIONS,
    ownProperties: mayMeetInherited(document),
    meta: false,
    validateSchema: false,
    multipleOfPrecision: 9,
    code: { regExp: Object.assign((source: string) => patternOf(source), { code: "patternOf" }) },
  });
  (library("ajvFormats").default as unknown as (ajv: Ajv) => void)(ajv);
  const validate = ajv.compile(document);
  return (value) => {
    if (validate(value)) return undefined;
    // Of the errors of a union's branches, the deepest is the most likely to be the cause.
    const error = validate.errors!.reduce((a, b) =>
      b.instancePath.length >= a.instancePath.length ? b : a,
    );
    const { additionalProperty, missingProperty } = error.params;
    const steps = [
      ...error.instancePath.split("/").slice(1),
      missingProperty ?? additionalProperty ?? [],
    ].flat();
    const path = steps.map((step) => (/^\d+$/.test(step) ? `[${step}]` : `.${step}`)).join("");
    return errorAt("INVALID_VALUE", path.replace(/^\./, ""), problemOf(error));
  };
}

/** Asking whether a property is inherited costs more than all other checks of it. */
function mayMeetInherited(document: object): boolean {
  const text = JSON.stringify(document);
  const isNamed = (name: string): boolean => text.includes(`"${name}"`);
  const inherited = Object.prototype;
  return Object.keys(inherited).length > 0 || Object.getOwnPropertyNames(inherited).some(isNamed);
}

/** One document, in which every reference has a generated name. */
function documentOf(root: Node): object {
  const names = new Map<Node, string>([[root, "d0"]]);
  const $defs: Record<string, unknown> = {};
  const linked = (_key: string, value: unknown): unknown => {
    if (typeof value !== "function") return value;
    const target = value() as Node;
    if (!names.has(target)) names.set(target, `d${names.size}`);
    return `#/$defs/${names.get(target)}`;
  };
  for (const [node, name] of names) $defs[name] = JSON.parse(JSON.stringify(node, linked));
  return { $ref: "#/$defs/d0", $defs };
}

function problemOf({ keyword, message, params }: ErrorObject): string {
  if (keyword === "required")
    return `the required property ${params["missingProperty"]} is missing`;
  if (keyword === "additionalProperties") return "the schema does not allow this property";
  if (keyword !== "enum") return message ?? `breaks "${keyword}"`;
  return `must be one of ${listed((params["allowedValues"] as unknown[]).map((each) => printJson(each)))}`;
}
