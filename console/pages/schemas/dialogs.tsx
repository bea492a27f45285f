/** The dialogs that change a compatibility level and that delete schemas. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callRegistry } from "../../lib/api.ts";
import type { Subject } from "../../lib/contract.ts";
import { printable } from "../../lib/format.ts";
import { href, navigate, param } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { schemaCommand } from "./command.ts";
import { LEVELS, segmentOf, subjectHref } from "./names.ts";

/** Without a subject, it sets the registry's default. */
export function SetCompatibility(props: { subject?: Subject; level: string }): VNode {
  const name = props.subject?.name;
  const [level, setLevel] = useState(props.level);
  async function run(): Promise<string> {
    const target = name === undefined ? "/config" : `/config/${segmentOf(name)}`;
    await callRegistry("PUT", target, { compatibility: level });
    return `Set the compatibility level to ${level}.`;
  }
  return (
    <ActionDialog
      title={name === undefined ? "Default compatibility" : `Compatibility of ${printable(name)}`}
      action="Save"
      command={schemaCommand("compatibility", name === undefined ? [] : [name], { set: level })}
      run={run}
    >
      <Select
        label="Level"
        options={Object.keys(LEVELS).map((each) => [each, each] as const)}
        value={level}
        onChange={setLevel}
        hint={LEVELS[level]}
      />
      <p class="soft">
        The level applies to new versions
        {name === undefined && " of subjects without a level of their own"}. Existing versions are
        not checked again.
      </p>
    </ActionDialog>
  );
}

/** Deletes the version that `item` names, or else the subject. A second deletion is permanent. */
export function DeleteSchema({ subject }: { subject: Subject }): VNode | null {
  const { name, latest, versions } = subject;
  // A refresh must not turn the open dialog into a permanent deletion.
  const [one] = useState(versions.find(({ version }) => String(version) === param("item")));
  const [permanent] = useState((one ?? latest).deleted);
  if (one === undefined && param("item") !== undefined) return null;
  const what = printable(one ? `version ${one.version} of ${name}` : name);
  async function run(): Promise<string> {
    const suffix = one ? `/versions/${one.version}` : "";
    await callRegistry("DELETE", `/subjects/${segmentOf(name)}${suffix}?permanent=${permanent}`);
    return `Deleted ${what}.`;
  }
  const remains = one !== undefined && versions.length > 1;
  return (
    <ActionDialog
      title={`Delete ${what}`}
      action={permanent ? "Delete permanently" : "Delete"}
      danger
      command={schemaCommand("delete", one ? [name, String(one.version)] : [name], { permanent })}
      run={run}
      onDone={() => navigate(remains ? subjectHref(name) : href(["schemas"]), { replace: true })}
    >
      {permanent ? (
        <Notice tone="warn">
          This cannot be undone. Records that were written with{" "}
          {one ? "this schema" : "these schemas"} can no longer be decoded, unless another subject
          has the same schema.
        </Notice>
      ) : (
        <p>
          This is a soft deletion. Producers no longer find {one ? "the version" : "the subject"},
          and new versions are not checked against it. Existing records can still be decoded.
        </p>
      )}
    </ActionDialog>
  );
}
