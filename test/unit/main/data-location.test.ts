import { describe, expect, it } from "vitest";
import { parseBrokerConfig } from "../../../src/core/config/parse-broker-config.ts";
import { placeData } from "../../../src/main/data-location.ts";

const KAFKA = "/var/lib/kafka/data";
const OTTLA = "/var/lib/ottla";

interface Case {
  readonly mount?: string;
  readonly files?: readonly string[];
  readonly logDirs?: string;
  readonly inImage?: boolean;
}

describe("placeData", () => {
  it.each<[string, Case, string, string[]]>([
    ["keeps the default without a Kafka volume", {}, OTTLA, []],
    ["uses Kafka's volume in a new container", { mount: KAFKA }, KAFKA, ["keeps its data in"]],
    [
      "uses Bitnami's volume",
      { mount: "/bitnami/kafka" },
      "/bitnami/kafka/data",
      ["keeps its data in"],
    ],
    [
      "stays with existing data",
      { mount: KAFKA, files: [`${OTTLA}/meta.json`] },
      OTTLA,
      ["is unused"],
    ],
    ["obeys an explicit directory", { mount: KAFKA, logDirs: OTTLA }, OTTLA, ["is unused"]],
    ["changes nothing outside the image", { mount: KAFKA, inImage: false }, OTTLA, ["is unused"]],
    [
      "is silent when log.dirs is in the volume",
      { mount: KAFKA, logDirs: `${KAFKA}/1` },
      `${KAFKA}/1`,
      [],
    ],
    [
      "reports Kafka's own files",
      { logDirs: "/d", files: ["/d/meta.properties"] },
      "/d",
      ["Apache Kafka"],
    ],
    [
      "finds data under a misread Latin-1 name",
      { logDirs: "/dä", files: ["/d\uFFFD/meta.json"] },
      "/d\uFFFD",
      ["misread"],
    ],
  ])("%s", async (_, { mount = "/proc", files = [], logDirs, inImage = true }, directory, said) => {
    const { config, warnings } = await placeData(
      parseBrokerConfig(new Map([["log.dirs", logDirs ?? OTTLA]])),
      { overridesLogDirs: logDirs !== undefined },
      {
        inImage,
        mountInfo: async () =>
          `1 0 0:1 / / rw - overlay overlay rw\n2 1 8:1 /v ${mount} rw - ext4 /dev/sda1 rw\n`,
        exists: async (path) => files.includes(path),
      },
    );
    expect(config.logDirs).toEqual([directory]);
    expect(config.properties.get("log.dirs")).toBe(directory);
    expect(warnings.map(({ message }) => message)).toEqual(
      said.map((text) => expect.stringContaining(text)),
    );
  });
});
