/** Checks the documentation against the code: links, settings, error codes, commands and their options. */

import { existsSync, writeFileSync } from "node:fs";
import { dirname, join, matchesGlob, normalize } from "node:path/posix";
import type { Command } from "commander";
import { describe, expect, it } from "vitest";
import { makeProgram } from "../../src/cli/program.ts";
import { compareText } from "../../src/core/base/text.ts";
import {
  BROKER_CONFIG_KEYS,
  GROUP_CONFIG_KEYS,
  TOPIC_CONFIG_KEYS,
} from "../../src/core/config/definitions.ts";
import { PROTECTION_KEYS } from "../../src/core/config/protection.ts";
import { API_NAMES } from "../../src/core/kafka-wire/api-keys.ts";
import { ERRORS } from "../../src/core/model/errors.ts";
import { renderConfigDocument, renderErrorDocument } from "../support/reference-documents.ts";
import { renderSdkDocument } from "../support/sdk-document.ts";
import { filesBelow, ROOT, textOf } from "./source-files.ts";

const OF_USERS = [
  "README.md",
  ...["bench", "deploy", "docs", "examples"]
    .flatMap((folder) => filesBelow(folder, ".md"))
    .filter((file) => !file.startsWith("docs/internals/")),
];
const ALL = [
  ...OF_USERS,
  ...["ARCHITECTURE.md", "CHANGELOG.md", "CONTRIBUTING.md"],
  ...["docs", "src", "test", "tools"].flatMap((folder) => filesBelow(folder, ".md")),
];

/** Each hit with its file, so that a failure says where. */
function found(files: readonly string[], pattern: RegExp): (readonly [string, string])[] {
  return files.flatMap((file) =>
    [...textOf(file).matchAll(pattern)].map(([, hit = ""]) => [file, hit] as const),
  );
}

/** As GitHub makes them of headings. */
function anchorsOf(file: string): readonly string[] {
  const headings = [...textOf(file).matchAll(/^#+ (.+)$/gm)].map(([, text = ""]) => text);
  const anchors = headings.map((text) =>
    text
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-"),
  );
  return anchors.map((anchor, index) => {
    const repeats = anchors.slice(0, index).filter((each) => each === anchor).length;
    return repeats === 0 ? anchor : `${anchor}-${repeats}`;
  });
}

it.each([
  ["docs/configuration.md", renderConfigDocument],
  ["docs/errors.md", renderErrorDocument],
  ["docs/sdk-reference.md", renderSdkDocument],
])("%s matches the source (UPDATE_GOLDEN=1 regenerates it)", (file, render) => {
  const text = render();
  if (process.env["UPDATE_GOLDEN"] === "1") writeFileSync(join(ROOT, file), text);
  expect(existsSync(join(ROOT, file)) ? textOf(file) : "").toBe(text);
});

it("docs/configuration.md names every broker setting", () => {
  const text = textOf("docs/configuration.md");
  expect([...BROKER_CONFIG_KEYS.keys()].filter((key) => !text.includes(`\`${key}\``))).toEqual([]);
});

it("links lead to files, and to headings in them", () => {
  const links = found(ALL, /\]\(([^)\s]+)\)/g).filter(([, target]) => !/^https?:/.test(target));
  expect(links.length).toBeGreaterThan(30);
  const broken = links.filter(([file, target]) => {
    const [path = "", anchor] = target.split("#");
    const goal = path === "" ? file : normalize(join(dirname(file), path));
    if (!existsSync(join(ROOT, goal))) return true;
    return anchor !== undefined && !anchorsOf(goal).includes(anchor);
  });
  expect(broken).toEqual([]);
});

it("the package has every file that its pages link to", () => {
  const patterns: string[] = ["README.md", "LICENSE", ...JSON.parse(textOf("package.json")).files];
  const isPacked = (path: string): boolean => {
    const rule = patterns.findLast((each) => matchesGlob(path, `${each.replace(/^!/, "")}{,/**}`));
    return rule !== undefined && !rule.startsWith("!");
  };
  expect(["docs/sdk.md", "deploy/build.mjs", "src/cli"].map(isPacked)).toEqual([
    true,
    false,
    false,
  ]);
  const links = found(ALL.filter(isPacked), /\]\((?!https?:)([^)#\s]+)/g);
  expect(links.filter(([file, path]) => !isPacked(join(dirname(file), path)))).toEqual([]);
});

it("the README links to the manual's index, and the index to every page", () => {
  const index = "docs/README.md";
  expect(textOf("README.md")).toContain(`](${index})`);
  const linked = found([index], /\]\(([^)#]+)/g).map(([, path]) => `docs/${path}`);
  const pages = OF_USERS.filter((file) => file.startsWith("docs/") && file !== index);
  expect(pages.filter((page) => !linked.includes(page))).toEqual([]);
});

it("the README's headline figures are those of docs/performance.md", () => {
  const figures = found(["README.md"], /\| ([\d.,]+(?:x| MB\/s| records\/s| s| MB)) \|$/gm);
  expect(figures.length).toBeGreaterThan(3);
  const page = textOf("docs/performance.md");
  expect(figures.filter(([, figure]) => !page.includes(`| ${figure} |`))).toEqual([]);
});

it("error codes and settings named in the docs exist", () => {
  const codes = found(OF_USERS, /`([A-Z]+(?:_[A-Z]+)+)`/g);
  const variables =
    /^(?:CLUSTER_ID|BOOTSTRAP_SERVERS|SASL_PLAINTEXT|(?:SASL|GRPC)_SSL|(?:OTTLA|KAFKA)_.*)$/;
  const schemaSource = filesBelow("src/schema", ".ts")
    .map((file) => textOf(file))
    .join("");
  const isSchemaRule = (file, code) => /schema/.test(file) && schemaSource.includes(`"${code}"`);
  const unknown = codes.filter(
    ([file, code]) => !(code in ERRORS) && !variables.test(code) && !isSchemaRule(file, code),
  );
  expect(unknown).toEqual([]);
  const settings = found(OF_USERS, /`([a-z]+(?:\.[a-z]+)+)(?:=[^`]*)?`/g).filter(
    ([, key]) =>
      !/\.(?:m?js|json|md|ts|yaml|properties|crt)$/.test(key) &&
      !/^(?:ottla\.(?:dlq|scheduled?|deduplicated)|(?:de)?serializers|codecs)\./.test(key),
  );
  expect(settings.length).toBeGreaterThan(100);
  const notBrokerSettings = new Set([
    "check.crcs",
    "max.request.size",
    "inter.broker.protocol.version",
    "ottla.metadata.version",
    "admin.password",
    "auto.register.schemas",
    "normalize.schemas",
    "ca.key",
    "cluster.security",
    "tls.key",
    "client.rack",
    "bootstrap.servers",
    "metadata.broker.list",
    "security.protocol",
    "sasl.mechanism",
    "sasl.mechanisms",
    "sasl.username",
    "sasl.password",
    "sasl.oauthbearer.extensions",
    "enable.ssl.certificate.verification",
    "auto.offset.reset",
    "consumer.isolation.level",
    "kafka.orders",
    "offset.lag.max",
    "sync.group.offsets.enabled",
    "sync.topic.acls.enabled",
    "group.remote.assignor",
    "message.signal",
    "app.handler",
    "fetch.min.bytes",
    "fetch.max.bytes",
    "max.partition.fetch.bytes",
    "send.buffer.bytes",
    "receive.buffer.bytes",
    "socket.timeout.ms",
    "zookeeper.connect",
    "directory.id",
    "metadata.version",
    "transaction.version",
    "group.version",
    "share.version",
    "group.protocol",
    "processing.guarantee",
    "exactly.once.source.support",
    "transactional.id",
    "isolation.level",
    "schema.registry.url",
    "decimal.handling.mode",
    "ottla.types",
    "ottla.json.nulls",
    "ottla.outbox.token",
  ]);
  const misnamed = settings.filter(
    ([, key]) =>
      !GROUP_CONFIG_KEYS.has(key) &&
      !BROKER_CONFIG_KEYS.has(key) &&
      !TOPIC_CONFIG_KEYS.has(key) &&
      !PROTECTION_KEYS.has(key) &&
      !notBrokerSettings.has(key),
  );
  expect(misnamed).toEqual([]);
});

it("docs/kafka-clients.md lists the supported requests", () => {
  const table =
    textOf("docs/kafka-clients.md").split("## Supported requests")[1]?.split("## ")[0] ?? "";
  const named = [...table.matchAll(/^\| [^|]+ \| ([A-Z][^|]+) \|$/gm)]
    .flatMap(([, list = ""]) => list.split(", "))
    .map((name) => name.trim());
  expect(named.filter((name) => name !== "Requests").sort(compareText)).toEqual(
    [...API_NAMES].sort(compareText),
  );
});

it("docs/security/acls.md names the rights of every supported request", () => {
  const table = textOf("docs/security/acls.md").split("## Rights")[1]?.split("## ")[0] ?? "";
  const named = new Set(table.match(/^\| [^|]+/gm)?.flatMap((cell) => cell.split(/\W+/)));
  expect([...API_NAMES].filter((name) => !named.has(name))).toEqual([]);
});

describe("the command", () => {
  const program = makeProgram();

  /** The command that the words begin with, and what is left of them. */
  function commandOf(words: readonly string[]): readonly [Command, readonly string[]] {
    let command = program;
    let rest = words;
    for (;;) {
      const next = command.commands.find((each) => each.name() === rest[0]);
      if (next === undefined) return [command, rest];
      command = next;
      rest = rest.slice(1);
    }
  }

  function pathsOf(command: Command, path: readonly string[] = []): readonly string[] {
    if (command.commands.length === 0) return [path.join(" ")];
    return command.commands.flatMap((each) => pathsOf(each, [...path, each.name()]));
  }

  it("has the subcommands and options that the docs show", () => {
    const shown = found(
      OF_USERS,
      /(?:^ *\$ .*?|`)(?:npx )?ottla ([a-z][^`|&\n]*(?:\\\n[^`|&\n]*)?)/gm,
    );
    expect(shown.length).toBeGreaterThan(20);
    const wrong = shown.filter(([, line]) => {
      // A container may be named so too. `run` is the default command of `connect`.
      const whole = line.replace(/^ottla /, "").replace(/^connect (?=FILE|\S+\.yaml)/, "$&run ");
      const words = whole.match(/[^\s\\]+/g) ?? [];
      const [command, rest] = commandOf(words);
      const options = rest.flatMap((word) => /^\[?(--[a-z-]+)/.exec(word)?.[1] ?? []);
      const known = new Set(["--help", ...command.options.map(({ long }) => long)]);
      const isUnknown = command.commands.length > 0 && rest.length > options.length;
      return isUnknown || options.some((option) => !known.has(option));
    });
    expect(wrong).toEqual([]);
  });

  it("has every subcommand listed in docs/command.md", () => {
    const text = textOf("docs/command.md").replaceAll("\\|", "|");
    const missing = pathsOf(program).filter((path) => {
      const [noun = "", verb] = path.split(" ");
      const cell =
        text.split("\n").find((line) => RegExp(`^\\| \`ottla ${noun}\\b`).test(line)) ?? "";
      return cell === "" || (verb !== undefined && !cell.includes(verb));
    });
    expect(missing).toEqual([]);
  });

  it("has every JSON output described in docs/command.md", () => {
    const text = textOf("docs/command.md");
    const missing = pathsOf(program).filter((path) => {
      const [command] = commandOf(path.split(" "));
      const prints = command.options.some(({ long }) => long === "--output");
      return prints && !text.includes(`\n| \`${path}\` | \``);
    });
    expect(missing).toEqual([]);
  });
});
