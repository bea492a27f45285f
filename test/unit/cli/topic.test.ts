import { expect, it, vi } from "vitest";
import { makeProgram } from "../../../src/cli/program.ts";
import { runProgram } from "../../../src/cli/root-command.ts";
import type { MetadataImage, TopicImage } from "../../../src/core/metadata/image.ts";
import { LIMITS } from "../../../src/core/model/limits.ts";
import { EXIT } from "../../../src/main/exit-codes.ts";
import { fakeBroker, IMAGE, openListener } from "../api/listener-fixture.ts";

it("all topics are described, however many there are", async () => {
  const [orders] = IMAGE.topics.values();
  const topics = Array.from({ length: LIMITS.topicsPerRequestCount + 1 }, (_, index) => {
    return { ...(orders as TopicImage), id: `id-${index}`, name: `topic-${index}` };
  });
  let image: MetadataImage = {
    ...IMAGE,
    brokers: new Map(),
    topics: new Map(topics.map((topic) => [topic.id, topic])),
    topicIds: new Map(topics.map(({ id, name }) => [name, id])),
  };
  await using endpoint = await openListener(
    fakeBroker({
      image: () => image,
      describeConfigs: (resources) =>
        resources.map((resource) => ({ ...resource, error: undefined, entries: [] })),
    }),
  );
  const endpoints = [{ name: "GRPC", host: "127.0.0.1", port: endpoint.port }];
  const [broker] = IMAGE.brokers.values();
  if (broker !== undefined) {
    image = { ...image, brokers: new Map([[1, { ...broker, endpoints }]]) };
  }
  const names = new Set<string>();
  const printed = vi
    .spyOn(process.stdout, "write")
    .mockImplementation((text: unknown, then: unknown) => {
      names.add(JSON.parse(String(text)).name);
      (then as () => void)();
      return true;
    });
  try {
    const server = `127.0.0.1:${endpoint.port}`;
    const words = ["topic", "describe", "--output", "json", "--bootstrap-server", server];
    expect(await runProgram(makeProgram(), words)).toBe(EXIT.DONE);
  } finally {
    printed.mockRestore();
  }
  expect(names).toEqual(new Set(topics.map(({ name }) => name)));
});
