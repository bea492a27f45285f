/** The command line as a whole: nouns, verbs, help, exit codes; nothing that needs a cluster. */
import { spawnSync } from "node:child_process";
import { describe, expect, it } from "vitest";
import { DEADLINE_MS } from "../../../src/adapters/object-store/store-calls.ts";
import { completionNodes, completionScript } from "../../../src/cli/completion.ts";
import { formatError, formatTable, UsageError } from "../../../src/cli/output.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { runProgram } from "../../../src/cli/root-command.ts";
import { OttlaError } from "../../../src/core/model/errors.ts";
import { EXIT, exitCodeOf } from "../../../src/main/exit-codes.ts";
import { HAS_BASH } from "../../support/bash.ts";

const PATHS = [
  "dev",
  "broker",
  "topic create",
  "topic list",
  "topic describe",
  "topic alter",
  "topic end-hold",
  "topic add-partitions",
  "topic delete",
  "topic delete-records",
  "partition elect-leader",
  "produce",
  "consume",
  "group list",
  "group describe",
  "group explain",
  "group delete",
  "group delete-offsets",
  "group reset-offsets",
  "queue describe",
  "queue dead-letters",
  "queue pause",
  "queue resume",
  "queue redrive",
  "queue delete",
  "streams list",
  "streams describe",
  "streams kept",
  "streams redrive",
  "streams discard",
  "cluster describe",
  "monitor",
  "log verify",
  "profile create",
  "profile use",
  "completion",
];

describe("the program", () => {
  const nodes = completionNodes(makeProgram());
  const paths = nodes.map(({ path }) => path.join(" "));

  it("has every noun and verb", () => {
    expect(paths).toEqual(expect.arrayContaining(PATHS));
  });

  it.each(["create", "list", "verify"])(
    "lets backup %s outlast a call to a silent store",
    (verb) => {
      const backup = makeProgram().commands.find((command) => command.name() === "backup");
      const command = backup.commands.find((each) => each.name() === verb);
      expect(command.opts().timeoutMs).toBeGreaterThan(DEADLINE_MS);
    },
  );

  it.each(PATHS)("describes %s with examples", (path) => {
    const command = path.split(" ").reduce((parent, name) => {
      const child = parent.commands.find((each) => each.name() === name);
      if (child === undefined) throw new Error(`there is no ${name}`);
      return child;
    }, makeProgram());
    let help = "";
    command.configureOutput({ writeOut: (text) => (help += text) });
    command.outputHelp();
    expect(help).toContain("Examples:");
    expect(command.description()).not.toBe("");
  });
});

describe("a wrong command line", () => {
  it.each([
    // Every line would begin with it: all records would have the same empty key.
    ["produce", "orders", "--key-separator", ""],
  ])("is refused before any cluster is asked: %s %s %s '%s'", async (...words) => {
    expect(await runProgram(makeProgram(), words)).toBe(EXIT.USAGE);
  });
});

describe("completion", () => {
  it.runIf(HAS_BASH)("offers nouns, verbs and options in bash", () => {
    const script = `${completionScript(makeProgram(), "bash")}
      COMP_WORDS=(ottla topic cr); COMP_CWORD=2; _ottla; echo "\${COMPREPLY[*]}"
      COMP_WORDS=(ottla --x topic create --part); COMP_CWORD=4; _ottla; echo "\${COMPREPLY[*]}"
      COMP_WORDS=(ottla prod); COMP_CWORD=1; _ottla; echo "\${COMPREPLY[*]}"`;
    const { stdout, status } = spawnSync("bash", ["-c", script], { encoding: "utf8" });
    expect(status).toBe(0);
    expect(stdout.trim().split("\n")).toEqual(["create", "--partitions", "produce"]);
  });

  it("has a script for each shell", () => {
    expect(completionScript(makeProgram(), "zsh")).toContain("#compdef ottla");
    expect(completionScript(makeProgram(), "fish")).toContain(
      "complete -c ottla -n '__fish_seen_subcommand_from topic; and __fish_seen_subcommand_from create' -l partitions",
    );
  });
});

describe("errors", () => {
  it("map to exit codes", () => {
    expect(exitCodeOf("TOPIC_ALREADY_EXISTS")).toBe(EXIT.REFUSED);
    expect(exitCodeOf("NO_BROKER_REACHABLE")).toBe(EXIT.UNREACHABLE);
    expect(exitCodeOf("NO_QUORUM")).toBe(EXIT.UNREACHABLE);
    expect(exitCodeOf("CONFIG_UNREADABLE")).toBe(EXIT.USAGE);
    expect(exitCodeOf("UNKNOWN_SERVER_ERROR")).toBe(EXIT.BROKEN);
  });

  it("say what is wrong and what to do", () => {
    const error = new OttlaError("INVALID_PARTITIONS", "partitions is 0; expected 1 to 10000");
    expect(formatError(error)).toEqual({
      text: "error: partitions is 0; expected 1 to 10000 (INVALID_PARTITIONS)\n  Use a partition count in the allowed range. The count can only grow.",
      exit: EXIT.REFUSED,
    });
    expect(formatError(new UsageError("nothing to do")).exit).toBe(EXIT.USAGE);
  });
});

describe("tables", () => {
  it("align columns and leave no blanks at the end", () => {
    const table = formatTable(
      ["Topic", "Isr"],
      [
        ["orders", "1,2"],
        ["a", ""],
      ],
    );
    expect(table).toBe("Topic   Isr\norders  1,2\na");
  });

  it("align what takes two columns of a terminal", () => {
    const table = formatTable(
      ["GROUP", "STATE"],
      [
        ["\u8acb\u6c42", "Empty"],
        ["billing", "Dead"],
      ],
    );
    expect(table).toBe("GROUP    STATE\n\u8acb\u6c42     Empty\nbilling  Dead");
  });

  it("have a row for each partition of a large cluster", () => {
    const rows = Array.from({ length: 50_000 }, (_, partition) => ["orders", partition, "1,2,3"]);
    const table = formatTable(["Topic", "Partition", "Replicas"], rows);
    expect(table.split("\n").at(-1)).toBe("orders  49999      1,2,3");
  });

  it("show what clients call themselves without obeying it", () => {
    const table = formatTable(["CLIENT-ID"], [["\u001b[2Ja\nb\u009b"]]);
    expect(table).toBe("CLIENT-ID\n\\u001b[2Ja\\u000ab\\u009b");
  });
});
