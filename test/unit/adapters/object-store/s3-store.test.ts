import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import type { Worker } from "node:worker_threads";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { type S3Options, urlOf } from "../../../../src/adapters/object-store/s3/s3-requests.ts";
import { S3Store } from "../../../../src/adapters/object-store/s3/s3-store.ts";
import { parseStoreUrl, type S3Location } from "../../../../src/core/config/remote/store-url.ts";
import { streamOf } from "../../../conformance/object-stream.ts";
import { type Answer, answer, mockServer, object, STORED, s3Error } from "./mock-server.ts";

const environment = { AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" };
const BYTES = [Uint8Array.of(1, 2, 3)];

function storeAt(endpoint: string, options: Partial<S3Options> = {}): S3Store {
  const location = parseStoreUrl(`s3://bucket/pre?endpoint=${endpoint}`) as S3Location;
  return new S3Store(location, { environment, backoffMs: 1, ...options });
}

async function storeWith(...answers: readonly Answer[]) {
  const mock = await mockServer(...answers);
  return { ...mock, store: storeAt(mock.endpoint) };
}

const failure = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });
const listing = (inner: string) =>
  answer(200, `<ListBucketResult xmlns="x">${inner}</ListBucketResult>`);
const entry = (key: string) =>
  `<Contents><Key>${key}</Key><LastModified>1970-01-01T00:00:01.000Z</LastModified><Size>7</Size></Contents>`;

it.each([
  ["s3://logs/a?region=eu-west-1", "https://logs.s3.eu-west-1.amazonaws.com/a/k%20%2B"],
  ["s3://my.logs/a?region=eu-west-1", "https://s3.eu-west-1.amazonaws.com/my.logs/a/k%20%2B"],
  ["s3://logs/a?region=cn-north-1", "https://logs.s3.cn-north-1.amazonaws.com.cn/a/k%20%2B"],
  ["s3://logs/a?region=eusc-de-east-1", "https://logs.s3.eusc-de-east-1.amazonaws.eu/a/k%20%2B"],
  ["s3://logs/a?endpoint=http://store:9000", "http://store:9000/logs/a/k%20%2B"],
  ["s3://logs/a?endpoint=https://store&addressing=virtual", "https://logs.store/a/k%20%2B"],
])("addresses an object of %s", (url, expected) => {
  expect(urlOf(parseStoreUrl(url) as S3Location, { key: "a/k +" }).href).toBe(expected);
});

it("deletes again after an error in the body of a 200", async () => {
  const { store, seen } = await storeWith(s3Error(200, "InternalError"), answer(204));
  await store.delete("k");
  expect(seen).toHaveLength(2);
});

it("renews expired credentials once, also after another failure", async () => {
  const expired = s3Error(400, "ExpiredToken");
  const { store, seen } = await storeWith(answer(500), expired, STORED, expired, expired);
  await store.put("k", BYTES);
  expect(seen).toHaveLength(3);
  await expect(store.delete("k")).rejects.toMatchObject(failure("INVALID_CONFIG", "renew"));
  expect(seen).toHaveLength(5);
});

describe("a put", () => {
  it("signs the body's MD5, and lets other work run while it hashes", async () => {
    const { store, seen, server } = await storeWith(STORED);
    const parts = [new Uint8Array(4 * 2 ** 20).fill(7), Uint8Array.of(1)];
    let turns = 0;
    let isHashing = true;
    const count = (): void => {
      if (isHashing && ++turns < 16) setImmediate(count);
    };
    server.once("connection", () => {
      isHashing = false;
    });
    setImmediate(count);
    await store.put("k", parts);
    expect(turns).toBe(16);
    const whole = Buffer.concat(parts);
    expect(seen[0]?.body.equals(whole)).toBe(true);
    expect(seen[0]?.headers).toMatchObject({
      "content-md5": createHash("md5").update(whole).digest("base64"),
      authorization: expect.stringMatching(
        /Credential=id\/\d+\/us-east-1\/s3\/.*SignedHeaders=content-md5;/,
      ),
    });
  });

  it.each<[string, Answer]>([
    ["InternalError", s3Error(500, "InternalError")],
    ["SlowDown", s3Error(503, "SlowDown")],
    ["429", answer(429)],
    ["a proxy's 502", answer(502, "<html>")],
    ["RequestTimeout", s3Error(400, "RequestTimeout")],
    ["BadDigest", s3Error(400, "BadDigest")],
    ["ClientDisconnect", s3Error(400, "ClientDisconnect")],
    ["an error in the body of a 200", s3Error(200, "InternalError")],
    ["OperationAborted", s3Error(409, "OperationAborted")],
    ["TemporaryRedirect", s3Error(307, "TemporaryRedirect")],
    ["a reset", (response) => response.destroy()],
  ])("is sent again after %s", async (_name, first) => {
    const { store, seen } = await storeWith(first, STORED);
    await store.put("k", BYTES);
    expect(seen.map(({ body }) => [...body])).toEqual([
      [1, 2, 3],
      [1, 2, 3],
    ]);
  });

  it("succeeds on a locked bucket after a lost response, if the same bytes are stored", async () => {
    const attempts: Answer[] = [(response) => response.destroy(), s3Error(403, "AccessDenied")];
    await (await storeWith(...attempts, object("\x01\x02\x03"))).store.put("k", BYTES);
    for (const other of [object("abc"), s3Error(404, "NoSuchKey")]) {
      const { store } = await storeWith(...attempts, other);
      await expect(store.put("k", BYTES)).rejects.toThrow("AccessDenied");
    }
  });

  it("signs its request for encryption, which a get must not repeat", async () => {
    const { endpoint, seen } = await mockServer(STORED, object("a"));
    const key = "arn:aws:kms:eu-west-1:111122223333:key/abc";
    const store = storeAt(`${endpoint}&kmsKeyId=${key}`);
    await store.put("k", BYTES);
    await store.get("k");
    expect(seen[0]?.headers).toMatchObject({
      "x-amz-server-side-encryption": "aws:kms",
      "x-amz-server-side-encryption-aws-kms-key-id": key,
      authorization: expect.stringContaining("x-amz-server-side-encryption-aws-kms-key-id"),
    });
    expect(JSON.stringify(seen[1]?.headers)).not.toContain("encryption");
  });

  it("gives up after five attempts", async () => {
    const { store, seen } = await storeWith(
      s3Error(503, "SlowDown", "<Message>Reduce &amp; wait</Message>"),
    );
    await expect(store.put("k", BYTES)).rejects.toMatchObject(
      failure("REMOTE_STORAGE_UNAVAILABLE", 'HTTP 503 SlowDown "Reduce & wait"'),
    );
    expect(seen).toHaveLength(5);
  });

  it("gives up on a server that never answers", async () => {
    const { endpoint } = await mockServer(() => {});
    await expect(storeAt(endpoint, { idleMs: 20 }).put("k", BYTES)).rejects.toMatchObject(
      failure("REMOTE_STORAGE_UNAVAILABLE", "silent for 20 ms"),
    );
  });

  it.each<[string, Answer]>([
    ["the access key id is wrong", s3Error(403, "InvalidAccessKeyId")],
    ["s3:ListBucket", s3Error(403, "AccessDenied")],
    ["create the bucket", s3Error(404, "NoSuchBucket")],
    ["check kmsKeyId", s3Error(400, "KMS.NotFoundException")],
    ["clock", s3Error(403, "RequestTimeTooSkewed")],
    [
      "set region to eu-west-1",
      s3Error(400, "AuthorizationHeaderMalformed", "<Region>eu-west-1</Region>"),
    ],
    [
      "set region to us-west-2",
      answer(301, "<Code>PermanentRedirect</Code>", { "x-amz-bucket-region": "us-west-2" }),
    ],
    ["address of an S3 API", answer(200, "<html>")],
    ["address of an S3 API", answer(405, "x".repeat(100_000))],
  ])("is refused at once, with the advice: %s", async (advice, refusal) => {
    const { store, seen } = await storeWith(refusal);
    await expect(store.put("k", BYTES)).rejects.toMatchObject(failure("INVALID_CONFIG", advice));
    expect(seen).toHaveLength(1);
  });

  it("does not repeat the signed request that an error quotes", async () => {
    const quoted = "<CanonicalRequest>x-amz-security-token:TOKEN</CanonicalRequest>";
    const { store } = await storeWith(s3Error(403, "SignatureDoesNotMatch", quoted));
    await expect(store.put("k", BYTES)).rejects.toThrow(
      /^(?!.*TOKEN).*secret access key is wrong$/,
    );
  });

  it("says so if the endpoint has no TLS", async () => {
    const { endpoint } = await mockServer(STORED);
    await expect(storeAt(endpoint.replace("http", "https")).put("k", BYTES)).rejects.toMatchObject(
      failure("INVALID_CONFIG", "does endpoint need http://"),
    );
  });
});

describe("a stream", () => {
  it("keeps its own bytes beside others and in reused buffers, and paces a retry", async () => {
    const { store, seen } = await storeWith(s3Error(500, "InternalError"), STORED);
    const bodies = [1_500_001, 700_000, 0, 5].map((size) => randomBytes(size));
    const streams = bodies.map(streamOf);
    await store.put("0", streams[0]!);
    await Promise.all([1, 2, 3].map((at) => store.put(String(at), streams[at]!)));
    expect(streams.map(({ pacedBytes }) => pacedBytes)).toEqual([3_000_002, 700_000, 0, 5]);
    const intact = seen.filter(({ url, body }) => body.equals(bodies[Number(url.at(-1))]!));
    expect(intact).toHaveLength(5);
  });

  it("fails with its thread, and the next one gets a new thread and the store's answer", async () => {
    const { store } = await storeWith(s3Error(403, "AccessDenied"));
    void once(process, "worker").then(([worker]) => (worker as Worker).terminate());
    await expect(store.put("k", streamOf(randomBytes(9)))).rejects.toMatchObject(
      failure("REMOTE_STORAGE_UNAVAILABLE", "the upload thread failed"),
    );
    await expect(store.put("k", streamOf(randomBytes(9)))).rejects.toMatchObject(
      failure("INVALID_CONFIG", "AccessDenied"),
    );
  });

  it("does not count the wait for its pace towards the deadline", async () => {
    const { store, seen } = await storeWith(s3Error(500, "InternalError"), STORED);
    let nowMs = 0;
    const clock = vi.spyOn(performance, "now").mockImplementation(() => nowMs);
    onTestFinished(() => clock.mockRestore());
    await store.send("k", BYTES, async () => {
      nowMs += 3_600_000;
      return 1;
    });
    expect(seen).toHaveLength(2);
  });
});

describe("a slow link", () => {
  function passingTime() {
    const time = { nowMs: 0 };
    const clock = vi.spyOn(performance, "now").mockImplementation(() => time.nowMs);
    onTestFinished(() => clock.mockRestore());
    return time;
  }

  it.each([
    [1 << 20, 2],
    [1, 1],
  ])("after an hour and %i bytes, a cut download has %i attempts in all", async (bytes, count) => {
    const time = passingTime();
    const slow: Answer = (response) => {
      time.nowMs += 3_600_000;
      response.writeHead(200, { etag: '"e"', "content-length": 2 << 20 });
      response.write(Buffer.alloc(bytes), () => response.socket?.end());
    };
    const { store, seen } = await storeWith(slow, object("whole"));
    const read = await store.get("k").then(
      (got) => Buffer.from(got ?? []).toString(),
      () => "failed",
    );
    expect([read, seen.length]).toEqual([count === 2 ? "whole" : "failed", count]);
  });

  it("does not count the time in which an upload moves", async () => {
    const time = passingTime();
    const { store, seen, server } = await storeWith(s3Error(500, "InternalError"), STORED);
    server.once("request", () => {
      time.nowMs += 3_600_000;
    });
    await store.send("k", [new Uint8Array(16 << 20)]);
    expect(seen).toHaveLength(2);
  });
});

const PAGE = { etag: '"e"', "content-type": "text/html" };

it.each<[string, Answer]>([
  ["a plain 404", answer(404, "no such route")],
  ["a page", answer(200, "<html>", PAGE)],
  ["a part of a page", answer(206, "<h", { ...PAGE, "content-range": "bytes 0-1/6" })],
  ["a page that is too short", answer(416, "<html>", PAGE)],
  ["a bare OK", answer(200, "OK")],
  ["a redirect", answer(302, "", { location: "/login" })],
])("no call takes %s for the store's answer", async (_name, response) => {
  const { store } = await storeWith(response);
  const reads = [
    store.get("k"),
    store.get("k", { start: 0, end: 2 }),
    store.list(""),
    store.folders(""),
  ];
  for (const outcome of await Promise.allSettled([
    ...reads,
    store.put("k", BYTES),
    store.delete("k"),
  ])) {
    expect(outcome).toMatchObject({ reason: failure("INVALID_CONFIG", "address of an S3 API") });
  }
});

describe("a get", () => {
  it("accepts an unusual body only if the store lists an object of its size", async () => {
    const listed = listing(entry("pre/k"));
    const { store } = await storeWith(answer(200, "damaged"), listed, answer(200), listed);
    expect(await store.get("k")).toHaveLength(7);
    await expect(store.get("k")).rejects.toMatchObject({ code: "REMOTE_STORAGE_UNAVAILABLE" });
  });

  it("takes only NoSuchKey for a missing object", async () => {
    const { store } = await storeWith(
      s3Error(404, "NoSuchKey"),
      s3Error(404, "NoSuchBucket"),
      answer(404),
    );
    expect(await store.get("k")).toBeUndefined();
    await expect(store.get("k")).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    await expect(store.get("k")).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  });

  it("is sent again if the body is cut", async () => {
    const cut: Answer = (response) => {
      response.writeHead(200, { "content-length": "5" }).write("ab", () => response.destroy());
    };
    const { store } = await storeWith(cut, object("abcde"));
    expect(await store.get("k")).toHaveLength(5);
  });

  it("cuts the range out itself if the server ignores it", async () => {
    const { store, seen } = await storeWith(object("abcde"));
    expect(await store.get("k", { start: 1, end: 3 })).toEqual(Uint8Array.of(98, 99));
    expect(seen[0]?.headers.range).toBe("bytes=1-2");
  });
});

describe("a listing", () => {
  it("follows tokens over an empty page, and decodes names", async () => {
    const more =
      "<IsTruncated>true</IsTruncated><NextContinuationToken>a+/=</NextContinuationToken>";
    const last =
      "<Prefix>pre/</Prefix><CommonPrefixes><Prefix>pre/a&amp;&#x62;/</Prefix></CommonPrefixes>";
    const { store, seen } = await storeWith(listing(more), listing(last));
    expect(await store.folders("")).toEqual(["a&b"]);
    expect(seen[1]?.url).toContain("continuation-token=a%2B%2F%3D");
  });

  it("is asked for again if its XML is cut, and skips the markers of folders", async () => {
    const cut = answer(200, `<ListBucketResult>${entry("pre/f/a")}`);
    const { store } = await storeWith(cut, listing(entry("pre/f/") + entry("pre/f/b")));
    expect(await store.list("f/")).toEqual({
      objects: [{ key: "f/b", sizeBytes: 7, modifiedMs: 1_000 }],
    });
  });

  it.each([
    ["is no listing", answer(200, "<html></html>")],
    ["names no next page", listing("<IsTruncated>true</IsTruncated>")],
    ["without its size or time", listing("<Contents><Key>pre/a</Key></Contents>")],
  ])("fails if the response %s", async (text, response) => {
    const { store } = await storeWith(response);
    await expect(store.list("")).rejects.toThrow(text);
  });
});
