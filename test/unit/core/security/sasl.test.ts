import { describe, expect, it } from "vitest";
import { NODE_HASHES } from "../../../../src/adapters/login/node-hashes.ts";
import { utf8 } from "../../../../src/core/base/bytes.ts";
import { parseAuthorization } from "../../../../src/core/security/sasl/authorization-header.ts";
import { parseOAuthBearer } from "../../../../src/core/security/sasl/oauth-bearer.ts";
import { parsePlain } from "../../../../src/core/security/sasl/plain.ts";
import {
  type ClientFirst,
  challenge,
  keysOf,
  parseClientFirst,
  verifyClientFinal,
} from "../../../../src/core/security/sasl/scram.ts";
import { scramClientFinal, scramVerifier } from "../../../../tools/support/scram-client.ts";

const first = (message: string) => parseClientFirst(utf8(message)) as ClientFirst;

describe("SCRAM", () => {
  it("reproduces the exchange of RFC 7677", async () => {
    const hash = NODE_HASHES["SCRAM-SHA-256"];
    const salt = Buffer.from("W22ZaJ0SNY7soEsUEjb6gQ==", "base64");
    const keys = keysOf(hash, await hash.pbkdf2(utf8("pencil"), salt, 4_096));
    const sent = challenge(
      first("n,,n=user,r=rOprNGfwEbeRWgbNEkqO"),
      { salt, iterations: 4_096, ...keys },
      "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0",
    );
    const nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    expect(sent.serverFirst).toBe(`r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`);
    const final = `c=biws,r=${nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`;
    expect(verifyClientFinal(hash, sent, utf8(final))).toEqual({
      outcome: "proven",
      serverFinal: "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
    });
  });

  describe.each(["SCRAM-SHA-256", "SCRAM-SHA-512"] as const)("%s", (mechanism) => {
    const verifier = scramVerifier(mechanism, "sécret");
    const sent = challenge(first("n,,n=alice,r=mine"), verifier, "fresh");
    const login = { mechanism, password: "sécret", bare: "n=alice,r=mine", ...sent };
    const outcomeOf = (changes: object, against = sent) =>
      verifyClientFinal(
        NODE_HASHES[mechanism],
        against,
        utf8(scramClientFinal({ ...login, ...changes })),
      ).outcome;

    it("accepts the standard nonce and that of old librdkafka, and no third form", () => {
      expect(outcomeOf({})).toBe("proven");
      expect(outcomeOf({ noncePrefix: "mine" })).toBe("proven");
      expect(outcomeOf({ noncePrefix: "minemine" })).toBe("malformed");
      expect(outcomeOf({ noncePrefix: "x" })).toBe("malformed");
    });

    it("refuses a wrong password, a replay and a changed header", () => {
      expect(outcomeOf({ password: "secret" })).toBe("wrong-proof");
      expect(outcomeOf({}, challenge(sent.first, verifier, "later"))).toBe("malformed");
      const other = challenge(first("y,,n=alice,r=mine"), verifier, "fresh");
      expect(outcomeOf({}, other)).toBe("malformed");
    });
  });

  it("unescapes names once", () => {
    expect(first("n,a=a=2Cb,n=a=2Cb=3D2C,r=x,trace=1")).toMatchObject({
      authorizationId: "a,b",
      username: "a,b=2C",
    });
  });

  it.each([
    "",
    "n,,n=,r=x",
    "n,,n=a,r=",
    "n,,n=a=b,r=x",
    "n,,m=must,n=a,r=x",
    "p=tls-unique,,n=a,r=x",
    "n,,n=a,r=x,tokenauth=true",
  ])("refuses the first message %j", (message) => {
    expect(first(message)).toBeUndefined();
  });
});

describe("PLAIN", () => {
  it("reads the examples of RFC 4616", () => {
    expect(parsePlain(utf8("\0tim\0tanstaaftanstaaf"))).toEqual({
      authorizationId: "",
      username: "tim",
      password: "tanstaaftanstaaf",
    });
    expect(parsePlain(utf8("Ursel\0Kurt\0xipj3plmq"))?.authorizationId).toBe("Ursel");
  });

  it.each(["", "a\0b", "\0\0p", "\0u\0", "\0u\0p\0"])("refuses %j", (message) => {
    expect(parsePlain(utf8(message))).toBeUndefined();
  });

  it("refuses invalid UTF-8", () => {
    expect(parsePlain(Uint8Array.of(0, 0x61, 0, 0xff))).toBeUndefined();
  });
});

describe("OAUTHBEARER", () => {
  it("reads the example of RFC 7628", () => {
    const token = "vF9dft4qmTc2Nvb3RlckBhbHRhdmlzdGEuY29tCg==";
    const message = `n,a=user@example.com,\x01host=server.example.com\x01port=143\x01auth=Bearer ${token}\x01\x01`;
    expect(parseOAuthBearer(utf8(message))).toEqual({ authorizationId: "user@example.com", token });
  });

  it.each([
    "\x01",
    "n,,\x01\x01",
    "n,,\x01auth=Basic t\x01\x01",
    "n,,\x01auth=Bearer t\x01",
    "n,,\x01auth=Bearer t\x01auth=Bearer u\x01\x01",
  ])("refuses %j", (message) => {
    expect(parseOAuthBearer(utf8(message))).toBeUndefined();
  });
});

describe("the authorization header", () => {
  it("reads the examples of RFC 7617 and RFC 6750", () => {
    expect(parseAuthorization("Basic dGVzdDoxMjPCow==")).toEqual({
      scheme: "Basic",
      username: "test",
      password: "123£",
    });
    const token = "mF_9.B5f-4.1JqM";
    expect(parseAuthorization(`bearer ${token}`)).toEqual({ scheme: "Bearer", token });
  });

  it.each(["a", ":p", "u:", "u:p\0"])("refuses the Basic credentials %j", (pair) => {
    expect(parseAuthorization(`Basic ${btoa(pair)}`)).toBeUndefined();
  });
});
