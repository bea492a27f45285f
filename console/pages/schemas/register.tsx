/** Registers a schema, and tests its compatibility while it is typed. */
import type { VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { callRegistry } from "../../lib/api.ts";
import type { SchemaType, Subject } from "../../lib/contract.ts";
import { count, printable } from "../../lib/format.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { navigate, param } from "../../lib/router.ts";
import { Command } from "../../ui/code.tsx";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select, TextField } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { schemaCommand } from "./command.ts";
import { segmentOf, subjectHref, TYPE_NAMES } from "./names.ts";
import { parseReferences, referenceLine, type StoredSchema } from "./stored-schema.ts";

const TRIAL_AFTER_MS = 400;
const FILES = { AVRO: "schema.avsc", JSON: "schema.json", PROTOBUF: "schema.proto" };
const EXAMPLES = {
  AVRO: '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}]}',
  JSON: '{"type": "object", "properties": {"id": {"type": "integer"}}}',
  PROTOBUF: 'syntax = "proto3"; message Order { int64 id = 1; }',
};
/** The form of the registry's messages: direction, path, problem, rule and remedy. */
const BROKEN_RULE = /^(.*?): (.*?): (.*) \(([A-Z_]+)\)\. (.*)$/s;

interface Draft {
  readonly name: string;
  readonly type: SchemaType;
  readonly text: string;
  readonly references: string;
}

interface Registered {
  readonly id: number;
  readonly version: number;
  readonly created: boolean;
}

type Trial = { readonly broken: readonly string[] } | { readonly error: string };

export function Register(props: { subject?: Subject; latest?: StoredSchema | undefined }): VNode {
  const { subject, latest } = props;
  const [draft, setDraft] = useState<Draft>({
    name: subject?.name ?? param("item") ?? "",
    type: subject?.latest.type ?? "AVRO",
    text: latest?.text ?? "",
    references: latest?.references.map(referenceLine).join("\n") ?? "",
  });
  const change = (changes: Partial<Draft>): void => setDraft((old) => ({ ...old, ...changes }));
  const { name, type, text, references } = draft;
  const trial = useTrial(draft);
  async function run(): Promise<Result> {
    const { created, id, version } = await callRegistry<Registered>(
      "POST",
      `/subjects/${segmentOf(name)}/versions?verbose=true`,
      bodyOf(draft),
    );
    const place = `version ${version} of ${name}, with id ${id}`;
    if (created) return done(`The schema is ${place}.`);
    return nothingToDo(`The schema is already registered as ${place}.`);
  }
  const command = (verb: string): string =>
    schemaCommand(verb, [name || "SUBJECT", FILES[type]], {
      reference: references.split("\n").filter(Boolean),
    });
  return (
    <ActionDialog
      kind="wide"
      title={subject ? `New version of ${printable(name)}` : "Register a schema"}
      action="Register"
      disabled={trial !== undefined && "broken" in trial && trial.broken.length > 0}
      command={
        trial && "broken" in trial && trial.broken.length > 0 ? undefined : command("register")
      }
      run={run}
      onDone={() => navigate(subjectHref(name), { replace: true })}
    >
      <div class="fields">
        {subject === undefined && (
          <TextField
            label="Subject"
            required
            placeholder="orders-value"
            value={name}
            onChange={(value) => change({ name: value })}
          />
        )}
        <Select
          label="Type"
          options={Object.entries(TYPE_NAMES) as [SchemaType, string][]}
          value={type}
          onChange={(value) => change({ type: value })}
        />
      </div>
      <TextField
        label="Schema"
        required
        mono
        rows={10}
        placeholder={EXAMPLES[type]}
        value={text}
        onChange={(value) => change({ text: value })}
      />
      <div role="status">
        {trial ? (
          <Verdict trial={trial} />
        ) : (
          <p class="soft small">The schema is checked as you type.</p>
        )}
      </div>
      <TextField
        label="References"
        mono
        rows={1}
        placeholder="Optional. One name=subject:version per line."
        value={references}
        onChange={(value) => change({ references: value })}
      />
      <Command line={command("check")} />
    </ActionDialog>
  );
}

function bodyOf({ type, text, references }: Draft): object {
  return { schemaType: type, schema: text, references: parseReferences(references) };
}

/** The result for this draft, once it has arrived. */
function useTrial(draft: Draft): Trial | undefined {
  const [last, setLast] = useState<{ draft: Draft; trial: Trial }>();
  useEffect(() => {
    if (draft.name === "" || draft.text.trim() === "") return;
    let isCurrent = true;
    const run = async (): Promise<void> => {
      const trial = await tryDraft(draft);
      if (isCurrent) setLast({ draft, trial });
    };
    const timer = setTimeout(() => void run(), TRIAL_AFTER_MS);
    return () => {
      isCurrent = false;
      clearTimeout(timer);
    };
  }, [draft]);
  return last?.draft === draft ? last.trial : undefined;
}

async function tryDraft(draft: Draft): Promise<Trial> {
  try {
    const target = `/compatibility/subjects/${segmentOf(draft.name)}/versions?verbose=true`;
    const { messages } = await callRegistry<{ messages: string[] }>("POST", target, bodyOf(draft));
    return { broken: messages };
  } catch (thrown) {
    return { error: (thrown as Error).message };
  }
}

function Verdict({ trial }: { trial: Trial }): VNode {
  if ("error" in trial) return <Notice tone="warn">{printable(trial.error)}</Notice>;
  if (trial.broken.length === 0)
    return <Notice tone="good">The schema is valid and compatible.</Notice>;
  return (
    <Notice tone="bad">
      <strong>The schema is not compatible: {count(trial.broken.length, "problem")}.</strong>
      <ul class="broken-rules">
        {trial.broken.map((line) => {
          const [, direction, path, problem, rule, remedy] =
            BROKEN_RULE.exec(printable(line)) ?? [];
          if (rule === undefined) return <li key={line}>{printable(line)}</li>;
          return (
            <li key={line}>
              <p>
                <strong class="mono">{path}</strong>: {problem}.
              </p>
              <p>{remedy}</p>
              <p class="small">
                {direction} · <code>{rule}</code>
              </p>
            </li>
          );
        })}
      </ul>
    </Notice>
  );
}
