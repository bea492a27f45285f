import { expect, test } from "vitest";
import { Login } from "../../../src/client/security.ts";

test("a slow token is used although an overlapping call has failed", async () => {
  let nowMs = 0;
  let answer: (token: string) => void;
  const results = [
    new Promise<string>((resolve) => {
      answer = resolve;
    }),
  ];
  const token = () => results.shift() ?? Promise.reject(new Error("busy"));
  const login = new Login({ token }, () => nowMs);
  const first = login.header();
  nowMs = 11_000;
  await expect(login.header()).rejects.toThrow("busy");
  await expect(first).rejects.toThrow("busy");
  answer("slow");
  await expect.poll(() => login.header()).toBe("Bearer slow");
});
