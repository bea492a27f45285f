import { randomBytes } from "node:crypto";
import { expect, it } from "vitest";
import { NODE_HASHES } from "../../../../../src/adapters/login/node-hashes.ts";
import { LOGIN_LIMITS } from "../../../../../src/server/access/login/limits.ts";
import { PasswordChecks } from "../../../../../src/server/access/login/password-checks.ts";
import { scramVerifier } from "../../../../../tools/support/scram-client.ts";

const mechanism = "SCRAM-SHA-256";
const VERIFIER = scramVerifier(mechanism, "secret");

function open() {
  const seen = { count: 0, running: 0, most: 0 };
  const pbkdf2 = async (password: Uint8Array, salt: Uint8Array, iterations: number) => {
    seen.count++;
    seen.most = Math.max(seen.most, ++seen.running);
    return await NODE_HASHES[mechanism]
      .pbkdf2(password, salt, iterations)
      .finally(() => seen.running--);
  };
  const hashes = { ...NODE_HASHES, [mechanism]: { ...NODE_HASHES[mechanism], pbkdf2 } };
  const checks = new PasswordChecks(hashes, { bytes: randomBytes, below: () => 0 });
  const check = (password: string, host = "a", verifier = VERIFIER) =>
    checks.check({ host, password, mechanism, verifier });
  return { check, seen };
}

it("derives a right password once, until the credential changes", async () => {
  const { check, seen } = open();
  expect(await Promise.all([check("secret"), check("secret")])).toEqual(["right", "right"]);
  expect(await check("secret")).toBe("right");
  expect(seen.count).toBe(1);
  expect(await check("guess")).toBe("wrong");
  expect(await check("secret", "a", scramVerifier(mechanism, "new"))).toBe("wrong");
});

it("keeps one address from filling the queue", async () => {
  const { check } = open();
  const flood = Array.from({ length: 1_000 }, (_, at) => check(`guess ${at}`));
  expect(await check("secret", "b")).toBe("right");
  const checked = (await Promise.all(flood)).filter((result) => result === "wrong");
  expect(checked).toHaveLength(LOGIN_LIMITS.derivationsPerHostCount);
});

it("bounds a flood from many addresses, and lets a remembered password pass it", async () => {
  const { check, seen } = open();
  await check("secret");
  const flood = Array.from({ length: 1_000 }, (_, at) => check(`guess ${at}`, `host ${at}`));
  expect(await check("secret")).toBe("right");
  const { derivationsRunningCount, derivationsWaitingCount } = LOGIN_LIMITS;
  const checked = (await Promise.all(flood)).filter((result) => result === "wrong");
  expect(checked).toHaveLength(derivationsRunningCount + derivationsWaitingCount);
  expect(seen.most).toBe(derivationsRunningCount);
  expect(await check("guess")).toBe("wrong");
});
