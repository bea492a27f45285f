/** The list of the schema registry's subjects. */

import type { VNode } from "preact";
import { servedBy } from "../../lib/connection.ts";
import type { SubjectPage, SubjectSummary } from "../../lib/contract.ts";
import { number, printable } from "../../lib/format.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, useRights } from "../../lib/rights.ts";
import { hrefWith, param, segments, setParams } from "../../lib/router.ts";
import { noneVisible } from "../../lib/session.ts";
import { Button } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Checkbox } from "../../ui/fields.tsx";
import { Card, Page } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded, Loading } from "../../ui/states.tsx";
import { Badge } from "../../ui/status.tsx";
import { type Column, Table } from "../../ui/table.tsx";
import { schemaCommand } from "./command.ts";
import { SetCompatibility } from "./dialogs.tsx";
import { subjectHref, TYPE_NAMES } from "./names.ts";
import { Register } from "./register.tsx";
import { SubjectView } from "./subject.tsx";

const SUMMARY =
  "A subject holds the versions of a schema, and refuses one that would break readers.";

const COLUMNS: readonly Column<SubjectSummary>[] = [
  {
    title: "Subject",
    wrap: true,
    sort: (row) => row.name,
    cell: ({ name, latest }) => (
      <>
        <a class="with-badge" href={subjectHref(name)} title={name}>
          {printable(name)}
        </a>
        {latest.deleted && <Badge tone="warn">Deleted</Badge>}
      </>
    ),
  },
  {
    title: "Type",
    sort: (row) => row.latest.type,
    whole: true,
    cell: ({ latest }) => <Badge>{TYPE_NAMES[latest.type]}</Badge>,
  },
  {
    title: "Compatibility",
    sort: (row) => row.compatibility,
    whole: true,
    wideOnly: true,
    cell: ({ compatibility, overridden }) => (
      <span class={overridden ? "mono" : "mono soft"}>{compatibility}</span>
    ),
  },
  {
    title: "Versions",
    sort: (row) => row.versionsCount,
    number: true,
    cell: ({ versionsCount }) => number(versionsCount),
  },
  {
    title: "Latest id",
    sort: (row) => row.latest.id,
    number: true,
    wideOnly: true,
    cell: ({ latest }) => latest.id,
  },
];

export function SchemasSection(): VNode {
  const [, name] = segments();
  const apis = servedBy.value?.apis;
  if (apis?.includes("registry")) {
    return name === undefined ? <SubjectList /> : <SubjectView key={name} name={name} />;
  }
  return (
    <Page title="Schemas" summary={SUMMARY}>
      <Card>
        {apis === undefined ? (
          <Loading />
        ) : (
          <Empty icon="schemas" tone="neutral" title="The schema registry is off">
            To register schemas and to see records decoded, set{" "}
            <code>http.apis={[...apis, "registry"].join(",")}</code> in the broker's configuration
            and restart it.
          </Empty>
        )}
      </Card>
    </Page>
  );
}

function SubjectList(): VNode {
  const search = param("search");
  const deleted = param("deleted") !== undefined;
  const { may } = useRights("cluster");
  const resource = useApi<SubjectPage>("/subjects", { search, deleted, ...pageQuery() });
  const register = hrefWith({ dialog: "register" });
  return (
    <Page
      title="Schemas"
      summary={SUMMARY}
      actions={
        <>
          <Button
            icon="edit"
            label="Default compatibility"
            href={hrefWith({ dialog: "compatibility" })}
            unavailable={may("alter-configs") ? undefined : needs("alter-configs", "cluster")}
          />
          <Button kind="primary" icon="plus" label="Register schema" href={register} />
        </>
      }
    >
      <Card>
        <div class="toolbar">
          <ListSearch label="Search subjects" />
          <Checkbox
            label="Deleted subjects"
            value={deleted}
            onChange={(on) => setParams({ deleted: on, page: null })}
          />
        </div>
        <Loaded resource={resource}>
          {(page) => {
            if (page.total === 0 && search !== undefined) return <NoMatch noun="subject" />;
            if (page.total === 0) {
              return (
                <Empty
                  icon="schemas"
                  title={noneVisible("schemas")}
                  actions={<Button label="Register the first schema" href={register} />}
                >
                  Serializers register theirs when they first write. Give them{" "}
                  <code>{location.origin}</code> as the registry's URL.
                </Empty>
              );
            }
            return (
              <>
                <Table
                  label="List of subjects"
                  columns={COLUMNS}
                  rows={page.subjects}
                  rowKey={({ name }) => name}
                  rowHref={({ name }) => subjectHref(name)}
                />
                <Pager noun="subject" page={page} />
              </>
            );
          }}
        </Loaded>
      </Card>
      <Command line={schemaCommand("list", [], { deleted })} />
      {param("dialog") === "register" && <Register />}
      {resource.value && param("dialog") === "compatibility" && (
        <SetCompatibility level={resource.value.compatibility} />
      )}
    </Page>
  );
}
