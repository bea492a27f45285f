/**
 * What the requests and responses of `/api/v1` share. Each subject has a `*-contract.ts` of its own.
 * Requests are validated with those schemas, the OpenAPI document is generated from them, and the
 * console imports their types.
 */
import { z } from "zod";

export const int = z.int();
export const int32 = z.int().min(0).max(2_147_483_647);
export const timeMs = int.describe("Milliseconds since the Unix epoch");
export const brokerIds = z.array(int);
export const flag = z.stringbool("expected true or false");
export const whole = (min: number, max: number) => {
  const expected = `expected an integer of ${min} to ${max}`;
  const digits = z.string(expected).regex(/^\d{1,16}$/, expected);
  return digits.transform(Number).pipe(z.int(expected).min(min, expected).max(max, expected));
};

export const ApiError = z.object({
  code: z.string().describe("A code of the error table"),
  message: z.string(),
  field: z.string().nullable().describe("The parameter or body field at fault"),
  retriable: z.boolean(),
  action: z.string().describe("What to do about it"),
});
export type ApiError = z.infer<typeof ApiError>;

/** The body of every response whose status is 400 or more. */
export const ErrorResponse = z.object({ error: ApiError });
export type ErrorResponse = z.infer<typeof ErrorResponse>;

export const paging = {
  offset: whole(0, 2_147_483_647).default(0).describe("Items to skip"),
  limit: whole(1, 1_000).default(100),
};
export const search = z.string().max(255).default("").describe("Part of the name, in any case");
export const page = { total: int.describe("Matching items on all pages"), offset: int, limit: int };

export const PageQuery = z.strictObject(paging);

const id = z
  .string()
  .optional()
  .describe('Replaces the id in the path, which cannot be "", . or ..');
export const IdQuery = z.strictObject({ id });
export const IdPageQuery = z.strictObject({ id, ...paging });

export const topicPartition = { topic: z.string(), partition: int };
