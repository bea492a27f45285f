/** Every source of credentials is a file of the test or its own server on loopback. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { openObjectStore } from "../../../../src/adapters/object-store/open-object-store.ts";
import { ENCODINGS } from "../../../support/encodings.ts";
import { type Answer, answer, mockServer, STORED, s3Error } from "./mock-server.ts";

const root = await mkdtemp(join(tmpdir(), "ottla-credentials-"));
afterAll(() => rm(root, { recursive: true, force: true }));

const NO_FILE = join(root, "none");

beforeEach(() => {
  for (const name of Object.keys(process.env))
    if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  vi.stubEnv("AWS_SHARED_CREDENTIALS_FILE", NO_FILE);
  vi.stubEnv("AWS_CONFIG_FILE", NO_FILE);
});
afterEach(() => {
  vi.unstubAllEnvs();
  vi.useRealTimers();
});

async function storeWith(source: string, variables: Record<string, string>, ...answers: Answer[]) {
  for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
  const { endpoint, seen } = await mockServer(...answers, STORED);
  const store = await openObjectStore(`s3://bucket?endpoint=${endpoint}&credentials=${source}`);
  /** Stores an object, and returns the key id and the token that signed it. */
  const signer = async () => {
    await store.put("k", []);
    const { authorization = "", "x-amz-security-token": token } = seen.at(-1)?.headers ?? {};
    return [/Credential=(\w+)/.exec(authorization)?.[1], token];
  };
  return { signer, seen };
}

describe("static keys", () => {
  it("come from the environment, without a trailing line break", async () => {
    const variables = {
      AWS_ACCESS_KEY_ID: "id\n",
      AWS_SECRET_ACCESS_KEY: "s",
      AWS_SESSION_TOKEN: "t",
    };
    expect(await (await storeWith("static", variables)).signer()).toEqual(["id", "t"]);
  });

  it.each(ENCODINGS)("come from a file in %s", async (_, encode) => {
    const path = join(root, "encoded");
    await writeFile(path, encode("[default]\naws_access_key_id=id\naws_secret_access_key=s\n"));
    const { signer } = await storeWith("static", { AWS_SHARED_CREDENTIALS_FILE: path });
    expect(await signer()).toEqual(["id", undefined]);
  });

  it("come from a profile of the file, which is read again when they have expired", async () => {
    const path = join(root, "credentials");
    const write = (id: string) =>
      writeFile(
        path,
        `[default]\naws_access_key_id=no\n[ops] # ours\r\naws_access_key_id = ${id}\r\naws_secret_access_key = a=b\r\n`,
      );
    await write("first");
    const variables = { AWS_SHARED_CREDENTIALS_FILE: path, AWS_PROFILE: "ops" };
    const { signer } = await storeWith("static", variables, STORED, s3Error(400, "ExpiredToken"));
    expect(await signer()).toEqual(["first", undefined]);
    await write("second");
    expect(await signer()).toEqual(["second", undefined]);
  });

  it("are reported as missing, and no role is tried instead", async () => {
    const role = await mockServer(answer(500));
    const { signer, seen } = await storeWith("static", {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: role.endpoint,
      AWS_EC2_METADATA_SERVICE_ENDPOINT: role.endpoint,
    });
    await expect(signer()).rejects.toMatchObject({
      code: "INVALID_CONFIG",
      message: expect.stringContaining("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY are not set"),
    });
    expect([...role.seen, ...seen]).toEqual([]);
  });
});

describe("a role", () => {
  const inAnHour = () => new Date(Date.now() + 3_600_000).toISOString();
  const keys =
    (id: string): Answer =>
    (response) =>
      response.end(
        JSON.stringify({
          AccessKeyId: id,
          SecretAccessKey: "s",
          Token: "t",
          Expiration: inAnHour(),
        }),
      );

  it("of a container is cached, and renewed before it expires", async () => {
    const role = await mockServer(keys("first"), keys("second"));
    const { signer } = await storeWith("container", {
      AWS_CONTAINER_CREDENTIALS_FULL_URI: role.endpoint,
    });
    expect([await signer(), await signer()]).toEqual([
      ["first", "t"],
      ["first", "t"],
    ]);
    vi.setSystemTime(Date.now() + 3_400_000);
    expect(await signer()).toEqual(["second", "t"]);
  });

  it("of an instance comes from the metadata service", async () => {
    const role = await mockServer(answer(200, "session"), answer(200, "ours"), keys("instance"));
    const { signer } = await storeWith("instance", {
      AWS_EC2_METADATA_SERVICE_ENDPOINT: role.endpoint,
    });
    expect(await signer()).toEqual(["instance", "t"]);
    expect(role.seen.at(-1)?.headers["x-aws-ec2-metadata-token"]).toBe("session");
  });

  async function webIdentity(response: Answer) {
    const sts = await mockServer(response);
    const path = join(root, "token");
    await writeFile(path, "the-token");
    const { signer } = await storeWith("web-identity", {
      AWS_ENDPOINT_URL_STS: sts.endpoint,
      AWS_ROLE_ARN: "arn:aws:iam::123456789012:role/test",
      AWS_WEB_IDENTITY_TOKEN_FILE: path,
    });
    return { signer, sts };
  }

  it("of a web identity is exchanged for its token", async () => {
    const credentials = `<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken><Expiration>${inAnHour()}</Expiration>`;
    const name = "AssumeRoleWithWebIdentity";
    const { signer, sts } = await webIdentity(
      answer(
        200,
        `<${name}Response><${name}Result><Credentials>${credentials}</Credentials></${name}Result></${name}Response>`,
      ),
    );
    expect(await signer()).toEqual(["web", "t"]);
    expect(sts.seen[0]?.body.toString()).toContain("WebIdentityToken=the-token");
  });

  it("of a web identity is asked for through the proxy", async () => {
    const proxy = await mockServer(answer(403));
    vi.stubEnv("http_proxy", proxy.endpoint).stubEnv("no_proxy", "other.test");
    const { signer, sts } = await webIdentity(answer(500));
    await expect(signer()).rejects.toThrow("no credentials from the source");
    expect([proxy.seen[0]?.url, sts.seen]).toEqual([`${sts.endpoint}/`, []]);
  });

  it("that is refused names its source and the reason", async () => {
    const error = "<Error><Code>AccessDenied</Code><Message>not trusted</Message></Error>";
    const { signer } = await webIdentity(answer(403, `<ErrorResponse>${error}</ErrorResponse>`));
    await expect(signer()).rejects.toThrow(
      "no credentials from the source web-identity: not trusted",
    );
  });
});
