import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { describe, expect, it, onTestFinished } from "vitest";
import { readProfileFile } from "../../../src/cli/profile/profile-file.ts";
import { parseAssignments } from "../../../src/cli/reassign/assignments-file.ts";
import { readSecret } from "../../../src/cli/secret-input.ts";

const utf16 = (text) => Buffer.from(`\ufeff${text}`, "utf16le");
const secret = (bytes) => readSecret(Readable.from([Buffer.from(bytes)]), "the password file");

describe("files as people save them", () => {
  it.each([
    ["a blank last line", "pass word \n\n"],
    ["CRLF and a byte order mark", "\ufeffpass word \r\n \r\n"],
    ["UTF-16", utf16("pass word \r\n")],
    ["big-endian UTF-16", utf16("pass word \n").swap16()],
  ])("a password with %s", async (_, bytes) => {
    expect(await secret(bytes)).toBe("pass word ");
  });

  it("a password file with two lines is refused", async () => {
    await expect(secret("one\ntwo\n")).rejects.toThrow("has several lines");
  });

  it("a profile in UTF-16", async () => {
    const directory = await mkdtemp(join(tmpdir(), "ottla-profile-"));
    onTestFinished(() => rm(directory, { recursive: true }));
    await writeFile(
      join(directory, "p.json"),
      utf16('{"bootstrapServers": ["h:1"], "timeoutMs": 5000}\r\n'),
    );
    expect(await readProfileFile(join(directory, "p.json"))).toMatchObject({ timeoutMs: 5_000 });
  });

  it("a plan below the title that Kafka's tool prints, but not two plans", () => {
    const plan = '{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1]}]}';
    const current = `Current partition replica assignment\r\n${plan}\r\n\r\n`;
    expect(parseAssignments("plan", Buffer.from(current))).toEqual([
      { topic: "t", partition: 0, replicas: [1] },
    ]);
    const both = `${current}Proposed partition reassignment configuration\r\n${plan}`;
    expect(() => parseAssignments("plan", Buffer.from(both))).toThrow("keep one of them");
  });
});
