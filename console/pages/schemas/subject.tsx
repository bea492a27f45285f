/** One subject: its versions, and the text of one or its difference from another. */

import type { VNode } from "preact";
import { isNotFound } from "../../lib/api.ts";
import type { Subject, SubjectVersion } from "../../lib/contract.ts";
import { count, printable } from "../../lib/format.ts";
import { useApi, useResource } from "../../lib/resource.ts";
import { needs, type Operation, useRights } from "../../lib/rights.ts";
import { href, hrefWith, param, setParams } from "../../lib/router.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Select } from "../../ui/fields.tsx";
import { Card, Facts, Page } from "../../ui/layout.tsx";
import { Needs } from "../../ui/needs.tsx";
import { Empty, Loaded, NotFound } from "../../ui/states.tsx";
import { Badge } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { schemaCommand } from "./command.ts";
import { DeleteSchema, SetCompatibility } from "./dialogs.tsx";
import { LEVELS, segmentOf, TYPE_NAMES } from "./names.ts";
import { ReferenceView } from "./reference.tsx";
import { Register } from "./register.tsx";
import { SchemaDiff, SchemaText } from "./schema-text.tsx";
import { loadSchema, referenceLine, type StoredSchema } from "./stored-schema.ts";

const BACK = { label: "Schemas", href: href(["schemas"]) };

export function SubjectView({ name }: { name: string }): VNode {
  if (useRights("subject", name).may("read")) return <ReadableSubject name={name} />;
  return (
    <Page title={printable(name)} back={BACK}>
      <Needs operation="read" type="subject" name={name} />
    </Page>
  );
}

/** Gives the reason why an action on the subject is unavailable. */
function useLacks(name: string): (operation: Operation) => string | undefined {
  const { may } = useRights("subject", name);
  return (operation) => (may(operation) ? undefined : needs(operation, "subject", name));
}

function ReadableSubject({ name }: { name: string }): VNode {
  const lacks = useLacks(name);
  const resource = useApi<Subject>(`/subjects/${segmentOf(name)}`);
  const subject = resource.value;
  if (isNotFound(resource.error)) {
    return (
      <NotFound title="Subject not found" back={BACK}>
        No subject is named {printable(name)}.
      </NotFound>
    );
  }
  const dialog = param("dialog");
  return (
    <Page
      title={printable(subject?.name ?? name)}
      back={BACK}
      badges={subject?.latest.deleted && <Badge tone="warn">Deleted</Badge>}
      summary={
        subject && `${TYPE_NAMES[subject.latest.type]} · ${count(subject.versionsCount, "version")}`
      }
      actions={
        <>
          <Button
            icon="trash"
            iconOnly
            label="Delete subject"
            href={hrefWith({ dialog: "delete" })}
            unavailable={lacks("delete")}
          />
          <Button
            kind="primary"
            icon="plus"
            label="New version"
            href={hrefWith({ dialog: "register" })}
            unavailable={lacks("write")}
          />
        </>
      }
    >
      <Loaded resource={resource}>{(value) => <Versions subject={value} />}</Loaded>
      {subject && dialog === "register" && <NewVersion subject={subject} />}
      {subject && dialog === "delete" && <DeleteSchema subject={subject} />}
      {subject && dialog === "compatibility" && (
        <SetCompatibility subject={subject} level={subject.compatibility} />
      )}
    </Page>
  );
}

function NewVersion({ subject }: { subject: Subject }): VNode | null {
  const { name, latest } = subject;
  const { value, error } = useResource(name, () => loadSchema(name, latest), { everyMs: Infinity });
  return value || error ? <Register subject={subject} latest={value} /> : null;
}

function Versions({ subject }: { subject: Subject }): VNode {
  const lacks = useLacks(subject.name);
  const wanted = param("version") ?? String(subject.latest.version);
  const shown = subject.versions.find(({ version }) => String(version) === wanted);
  const versionHref = ({ version }: SubjectVersion): string => hrefWith({ version, compare: null });
  const columns: readonly Column<SubjectVersion>[] = [
    {
      title: "Version",
      cell: (each) => (
        <>
          <a class="with-badge" href={versionHref(each)} aria-current={each === shown}>
            Version {each.version}
          </a>
          {each.deleted ? (
            <Badge tone="warn">Deleted</Badge>
          ) : (
            each.version === subject.latest.version && <Badge tone="accent">Latest</Badge>
          )}
        </>
      ),
    },
    { title: "Id", number: true, cell: ({ id }) => id },
  ];
  return (
    <div class="subject">
      <div class="stack">
        <Card>
          <Table
            label="List of versions"
            columns={columns}
            rows={subject.versions.toReversed()}
            rowKey={({ version }) => version}
            rowHref={versionHref}
          />
        </Card>
        <Card
          title="Compatibility"
          padded
          aside={
            <Button
              compact
              label="Change"
              href={hrefWith({ dialog: "compatibility" })}
              unavailable={lacks("alter-configs")}
            />
          }
        >
          <div class="field">
            <p class="row">
              <strong class="mono">{subject.compatibility}</strong>
              {!subject.overridden && <Badge>Default</Badge>}
            </p>
            <p class="soft small">{LEVELS[subject.compatibility]}</p>
          </div>
        </Card>
      </div>
      {shown ? (
        <VersionView subject={subject} shown={shown} />
      ) : (
        <Card>
          <Empty icon="search" tone="neutral" title="No such version">
            The subject has no version {printable(wanted)}.
          </Empty>
        </Card>
      )}
    </div>
  );
}

function VersionView({ subject, shown }: { subject: Subject; shown: SubjectVersion }): VNode {
  const { name } = subject;
  const lacks = useLacks(name);
  const others = subject.versions.filter((each) => each !== shown).reverse();
  const other = others.find(({ version }) => String(version) === param("compare"));
  const resource = useResource(
    `${shown.id} ${other?.id}`,
    () => Promise.all([loadSchema(name, shown), other && loadSchema(name, other)]),
    { everyMs: Infinity },
  );
  const get = ({ version, deleted }: SubjectVersion): string =>
    schemaCommand("get", [name, String(version)], { deleted });
  return (
    <div class="stack">
      <Card
        title={
          other ? `From version ${other.version} to ${shown.version}` : `Version ${shown.version}`
        }
        padded
        aside={
          <>
            {others.length > 0 && (
              <Select
                bare
                label="Compare with"
                value={String(other?.version ?? "")}
                options={[
                  ["", "Compare with…"],
                  ...others.map(
                    ({ version }) => [String(version), `Compare with version ${version}`] as const,
                  ),
                ]}
                onChange={(compare) =>
                  setParams({ version: shown.version, compare: compare || null })
                }
              />
            )}
            <Button
              icon="trash"
              iconOnly
              label="Delete version"
              href={hrefWith({ dialog: "delete", item: shown.version })}
              unavailable={lacks("delete")}
            />
          </>
        }
      >
        <Loaded resource={resource}>
          {([schema, base]) =>
            base ? (
              <SchemaDiff before={compared(base)} after={compared(schema)} />
            ) : (
              <>
                <SchemaText text={schema.text} />
                <Facts facts={factsOf(shown, schema)} />
              </>
            )
          }
        </Loaded>
      </Card>
      <Command line={other ? `diff <(${get(other)}) <(${get(shown)})` : get(shown)} />
    </div>
  );
}

/** Two versions may differ only in their references. */
function compared({ text, references }: StoredSchema): string {
  return [text, ...references.map((each) => `reference ${referenceLine(each)}`)].join("\n");
}

function factsOf({ id, guid, type }: SubjectVersion, { references }: StoredSchema) {
  const links = references.map((each) => <ReferenceView key={each.name} reference={each} />);
  return {
    Type: TYPE_NAMES[type],
    Id: id,
    GUID: <span class="mono">{guid}</span>,
    ...(links.length > 0 && { References: links }),
  };
}
