/** The order of the registry's changes, with a worker whose answers the test controls. */
import { expect, onTestFinished, test, vi } from "vitest";
import { hash } from "../../../../src/api/services/registry/log-follower.ts";
import { SchemaChecks } from "../../../../src/api/services/registry/schema-checks.ts";
import { Writer, type WriterOptions } from "../../../../src/api/services/registry/writer.ts";
import type { SchemaSource } from "../../../../src/core/model/schema-types.ts";
import { RegistryState } from "../../../../src/core/registry/state.ts";
import type { LogRecord } from "../../../../src/core/registry/types.ts";
import { anonymousCaller } from "../../../../src/server/operations/caller.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

function setUp() {
  const { dispose, ports } = createMemoryPorts({ auto: false });
  onTestFinished(dispose);
  const state = new RegistryState(hash);
  let endCheck = (): void => {};
  const slowCheck = new Promise<void>((resolve) => (endCheck = resolve));
  const canRead = vi.fn(async (reader: SchemaSource, writer: SchemaSource) => {
    if (reader.schema === "slow") await slowCheck;
    return writer.schema === "rival" ? [{ path: "", message: "differs" }] : [];
  });
  const describe = async ({ schema: text }: SchemaSource) => {
    return { text, normalized: text, key: text, normalizedKey: text };
  };
  const append = async (_position: unknown, records: readonly LogRecord[]) =>
    records.every((record) => state.apply(record));
  const writer = new Writer({
    ports,
    log: { isLeader: true, append },
    follower: { state, position: {}, isWritable: true, catchUp: async () => {} },
    checks: new SchemaChecks({ canRead, describe } as never),
  } as unknown as WriterOptions);
  const register = (subject: string, schema: string) => {
    const submission = { subject, schema, type: "AVRO", references: [] } as const;
    return writer.run(anonymousCaller("HTTP", "::1"), { kind: "register", submission }, 10_000);
  };
  return { canRead, endCheck, register };
}

test("a slow compatibility check delays no other change, and runs once", async () => {
  const { canRead, endCheck, register } = setUp();
  await register("a", "first");
  const slow = register("a", "slow");
  await expect.poll(() => canRead.mock.calls.length).toBe(1);
  expect(await register("b", "other")).toMatchObject({ id: 2 });
  endCheck();
  expect(await slow).toMatchObject({ id: 3, version: 2 });
  expect(canRead).toHaveBeenCalledOnce();
});

test("a schema is also compared with a version that was registered during its check", async () => {
  const { canRead, endCheck, register } = setUp();
  await register("a", "first");
  const slow = register("a", "slow");
  await expect.poll(() => canRead.mock.calls.length).toBe(1);
  await register("a", "rival");
  endCheck();
  await expect(slow).rejects.toThrow("cannot read data of version 2");
});
