import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { formatProperties } from "../../../src/main/local-cluster.ts";
import {
  decodeProperties,
  parseAssignment,
  parseProperties,
  type RepeatedKey,
} from "../../../src/main/properties.ts";

function parse(text: string): Record<string, string> {
  return Object.fromEntries(parseProperties(text, "broker.properties"));
}

function refusal(text: string): OttlaError {
  try {
    parseProperties(text, "broker.properties");
  } catch (thrown) {
    if (thrown instanceof OttlaError) return thrown;
    throw thrown;
  }
  throw new Error("nothing was refused");
}

describe("parseProperties", () => {
  it("reads a file of Windows' Notepad", () => {
    expect(parse("\ufeffnode.id=1\r\nbroker.rack=east\r\n")).toEqual({
      "node.id": "1",
      "broker.rack": "east",
    });
  });

  it("reads keys and values as Java does", () => {
    expect(
      parse(
        [
          "# a comment",
          "! another = one",
          "",
          "node.id=1",
          "  log.dirs = /var/a,/var/b",
          "listeners: GRPC://:9192",
          "broker.rack east",
          "empty=",
          "long=one,\\",
          "    two",
          "path=C:\\\\data",
          "unicode=\\u00e9\\ttab",
          "key\\ with\\=signs = value = with = signs",
          "windows=line\r",
        ].join("\n"),
      ),
    ).toEqual({
      "node.id": "1",
      "log.dirs": "/var/a,/var/b",
      listeners: "GRPC://:9192",
      "broker.rack": "east",
      empty: "",
      long: "one,two",
      path: "C:\\data",
      unicode: "é\ttab",
      "key with=signs": "value = with = signs",
      windows: "line",
    });
  });

  it("does not take an escaped backslash at the end for a continuation", () => {
    expect(parse("a=x\\\\\nb=y")).toEqual({ a: "x\\", b: "y" });
  });

  it("names the file and the line of a mistake", () => {
    const missing = refusal("node.id=1\n\nlisteners\n");
    expect(missing.code).toBe("CONFIG_UNREADABLE");
    expect(missing.message).toContain('broker.properties, line 3: "listeners" has no value');
    expect(refusal("=5").message).toContain("line 1: there is no key");
    expect(refusal("a=\\u12").message).toContain("four hexadecimal digits");
  });

  it("uses the last of two equal keys and reports both lines", () => {
    const repeated: RepeatedKey[] = [];
    const properties = parseProperties("a=1\nb=2\na=3", "test", (each) => repeated.push(each));
    expect(properties.get("a")).toBe("3");
    expect(repeated).toEqual([{ key: "a", line: 3, earlierLine: 1 }]);
  });

  it.each([
    "ssl.key.password=\nhunter2",
    "ssl.keystore.key=-----BEGIN PRIVATE KEY-----\nhunter2+abc==",
    'listener.name.a.plain.sasl.jaas.config=Module required\n  user_hunter2="x";',
  ])("does not print a secret that lacks its line continuation: %j", (text) => {
    const { message } = refusal(text);
    expect(message).toContain("line 2: this is not a setting");
    expect(message).not.toContain("hunter2");
  });

  it("reads back what formatProperties writes", async () => {
    const key = fc.stringMatching(/^[a-z][a-z.]{0,20}$/);
    await fc.assert(
      fc.property(fc.dictionary(key, fc.string()), (properties) => {
        const map = new Map(Object.entries(properties));
        expect(parseProperties(formatProperties(map), "test")).toEqual(map);
      }),
    );
  });
});

describe("decodeProperties", () => {
  const text = "log.dirs=däta\r\n";
  it.each<[string, Buffer]>([
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a BOM", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE", Buffer.from(`\ufeff${text}`, "utf16le")],
    ["UTF-16BE", Buffer.from(`\ufeff${text}`, "utf16le").swap16()],
  ])("reads %s", (_, bytes) => {
    expect(parse(decodeProperties(bytes, "test"))).toEqual({ "log.dirs": "däta" });
  });

  it("names a file in Latin-1", () => {
    const decode = () => decodeProperties(Buffer.from(text, "latin1"), "a.properties");
    expect(decode).toThrow("a.properties is not valid UTF-8; save it as UTF-8");
  });

  it("names UTF-16 without a byte order mark", () => {
    expect(() => decodeProperties(Buffer.from("a=b", "utf16le"), "test")).toThrow("UTF-16");
  });
});

describe("parseAssignment", () => {
  it("prints nothing after the key", () => {
    expect(() => parseAssignment("ssl.key.password:hunter2", "--set")).toThrow(
      '--set "ssl.key.password..." is not key=value',
    );
  });

  it("splits at the first sign", () => {
    expect(parseAssignment("listeners=A://:1=2", "--set")).toEqual(["listeners", "A://:1=2"]);
    expect(() => parseAssignment("listeners", "--set")).toThrow(/not key=value/);
    expect(() => parseAssignment("=x", "--set")).toThrow(/not key=value/);
  });
});
