import { expect, test } from "vitest";
import { parseStoreUrl } from "../../../../src/core/config/remote/store-url.ts";

test.each([
  ["file:///mnt/backups/", { kind: "directory", url: "file:///mnt/backups" }],
  [
    "s3://logs/a/b/?region=eu-west-1",
    { prefix: "a/b/", addressing: "virtual", credentials: "static" },
  ],
  [
    "s3://logs?endpoint=http://store:9000&credentials=container",
    { prefix: "", region: "us-east-1", addressing: "path", credentials: "container" },
  ],
])("reads %s", (url, expected) => {
  expect(parseStoreUrl(url)).toMatchObject(expected);
});

test.each([
  ["/mnt/backups", "is not a URL"],
  ["file://mnt/backups", "three slashes"],
  ["gs://logs", "has the scheme"],
  ["s3://logs", "has no region"],
  ["s3://store:9000/logs", "a server's address goes into ?endpoint=URL"],
  ["s3://logs/a//b?region=r", "has the prefix"],
  ["s3://logs?endpoint=store:9000", "has the endpoint"],
  ["s3://logs?regoin=r", "one of endpoint, region"],
  ["s3://logs?region=r&region=s", "repeats region"],
  ["s3://logs?region=r&credentials=any", "one of static, web-identity"],
  ["s3://logs?region=r&sse=kms", "one of AES256, aws:kms"],
  ["s3://logs?region=r&sse=AES256&kmsKeyId=k", "has kmsKeyId and sse=AES256"],
  ["s3://logs?region=r&kmsKeyId=", "the id, ARN or alias"],
  ["s3://logs?region=r&kms-key-id=k", "sse, kmsKeyId"],
  ["s3://logs?region=r&ca=", "has an empty ca"],
  ["s3://logs?endpoint=http://store&ca=/ca.crt", "an endpoint without TLS"],
])("refuses %s", (url, message) => {
  expect(() => parseStoreUrl(url)).toThrow(message);
});

test.each([
  "s3://id:hun/ter2@logs?region=r",
  "s3://logs?region=r&secretKey=ter2",
  "s3://logs?endpoint=https://id:ter2@store",
])("refuses the secret in %s without repeating it", (url) => {
  expect(() => parseStoreUrl(url)).toThrow(/^(?!.*ter2).*AWS_SECRET_ACCESS_KEY instead$/);
});
