import { AwsV4Signer } from "aws4fetch";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Signer } from "../../../../src/adapters/object-store/s3/signer.ts";

test("signs as the library does", async () => {
  const word = fc.stringMatching(/^[\w-]{1,20}$/);
  const text = fc.string({ unit: "grapheme", minLength: 1 });
  const request = fc.record({
    method: fc.constantFrom("GET", "PUT", "DELETE"),
    url: fc
      .tuple(text, text)
      .map((parts) => `http://127.0.0.1/b/${parts.map(encodeURIComponent).join("?prefix=")}`),
    headers: fc.dictionary(fc.constantFrom("range", "content-md5"), word),
    service: fc.constant("s3"),
    region: word,
    accessKeyId: word,
    secretAccessKey: text,
    sessionToken: fc.oneof(fc.constant(""), word),
    datetime: fc.constantFrom("20270109T000000Z", "20301231T235959Z"),
  });
  const property = fc.asyncProperty(request, async (one) => {
    const [ours, theirs] = [await new Signer(one).sign(), await new AwsV4Signer(one).sign()];
    expect([...ours.headers]).toEqual([...theirs.headers]);
  });
  await fc.assert(property, { seed: 1 });
});
