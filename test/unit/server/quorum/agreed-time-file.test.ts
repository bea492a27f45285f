import { expect, onTestFinished, test } from "vitest";
import { AgreedTimeFile } from "../../../../src/server/quorum/agreed-time-file.ts";
import { createMemoryPorts } from "../../../../tools/support/memory-ports.ts";

/** As release 0.5.0 stores the first moment of 2026. */
const FIXTURE = Buffer.concat([Buffer.from("2516647b", "hex"), Buffer.from("1767225600000")]);

test.each([
  ["whole", FIXTURE, Date.UTC(2026, 0)],
  ["truncated", FIXTURE.subarray(0, -1), undefined],
])("a %s file is read, and replaced in the same format", async (_, bytes, foundMs) => {
  const { dispose, ports } = createMemoryPorts();
  onTestFinished(dispose);
  await ports.files.makeDirectory("/data");
  await ports.files.replace("/data/agreed-time", bytes);
  const file = await AgreedTimeFile.open(ports, "/data");
  expect(file.foundMs).toBe(foundMs);
  file.store(Date.UTC(2026, 0));
  await file.close();
  expect(Buffer.from(await ports.files.read("/data/agreed-time"))).toEqual(FIXTURE);
});
