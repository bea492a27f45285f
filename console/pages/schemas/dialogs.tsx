/** The dialogs that change a compatibility level and that delete schemas. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { callRegistry, type RequestError } from "../../lib/api.ts";
import type { Subject, SubjectVersion } from "../../lib/contract.ts";
import { count, printable } from "../../lib/format.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { href, navigate, param } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { Select } from "../../ui/fields.tsx";
import { Notice } from "../../ui/status.tsx";
import { schemaCommand } from "./command.ts";
import { LEVELS, segmentOf, subjectHref } from "./names.ts";

const LISTED_COUNT = 20;

/** Without a subject, it sets the registry's default. */
export function SetCompatibility(props: { subject?: Subject; level: string }): VNode {
  const name = props.subject?.name;
  const [level, setLevel] = useState(props.level);
  async function run(): Promise<Result> {
    const target = name === undefined ? "/config" : `/config/${segmentOf(name)}`;
    // A subject without a level of its own answers 404. Saving the inherited level then pins it.
    const before = await callRegistry<{ compatibilityLevel?: string }>("GET", target).catch(
      (thrown: RequestError) => {
        if (thrown.status !== 404) throw thrown;
        return undefined;
      },
    );
    await callRegistry("PUT", target, { compatibility: level });
    if (before?.compatibilityLevel === level)
      return nothingToDo(`The compatibility level was already ${level}.`);
    return done(`Set the compatibility level to ${level}.`);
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
export function DeleteSchema(props: { subject: Subject }): VNode | null {
  // A refresh must not change what the open dialog deletes. The registry compares the revision.
  const [{ name, latest, revision, settings, versions }] = useState(props.subject);
  const one = versions.find(({ version }) => String(version) === param("item"));
  if (one === undefined && param("item") !== undefined) return null;
  const permanent = (one ?? latest).deleted;
  const live = versions.filter(({ deleted }) => !deleted);
  const lost = one ? [one] : permanent ? versions : live;
  const losesSettings = settings.length > 0 && (!one || (!permanent && live.length === 1));
  const what = printable(one ? `version ${one.version} of ${name}` : name);
  async function run(): Promise<Result> {
    const target = `/subjects/${segmentOf(name)}${one ? `/versions/${one.version}` : ""}`;
    await callRegistry("DELETE", `${target}?permanent=${permanent}&revision=${revision}`);
    return done(`${permanent ? "Permanently deleted" : "Soft-deleted"} ${what}.`);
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
      <p>
        It deletes <strong>{count(lost.length, "version")}</strong>: {listOf(lost)}.
        {losesSettings && ` The subject's own settings are deleted too: ${settings.join(", ")}.`}
      </p>
      {props.subject.revision !== revision && (
        <Notice tone="warn">
          The subject has changed. Close this dialog, and look at it again.
        </Notice>
      )}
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

function listOf(versions: readonly SubjectVersion[]): string {
  const named = versions.slice(-LISTED_COUNT).map(({ id, version }) => `${version} (id ${id})`);
  return (versions.length > LISTED_COUNT ? ["the oldest", ...named] : named).join(", ");
}
