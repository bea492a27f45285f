import { expect, test } from "vitest";
import { OttlaError } from "../../../src/core/model/errors.ts";
import type { ClientInstance } from "../../../tools/sim/clients/client-process.ts";
import type { ClientShared } from "../../../tools/sim/clients/client-shared.ts";
import { HistoryAdmin } from "../../../tools/sim/clients/programs/admin-client.ts";

test("a refusal is certain only where no earlier attempt can have been taken", async () => {
  const outcomes: string[] = [];
  const history = { write: ({ type }: { readonly type: string }) => outcomes.push(type) };
  const shared = { bootstrapServers: ["broker-1:9092"], history } as unknown as ClientShared;
  const admin = new HistoryAdmin(shared, { process: "admin" } as ClientInstance, {
    requestTimeoutMs: 1_000,
  });
  for (const code of ["INVALID_REPLICATION_FACTOR", "INVALID_CONFIG"] as const) {
    const refuse = () => Promise.reject(new OttlaError(code, "refused"));
    await admin.call("createTopic", { topic: "churn" }, refuse);
  }
  expect(outcomes).toEqual(["invoke", "info", "invoke", "fail"]);
});
