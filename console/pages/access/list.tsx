/** The searchable list that each tab of the Access page has. */
import { type ComponentChildren, createContext, type VNode } from "preact";
import { useContext } from "preact/hooks";
import { RequestError } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import { useApi } from "../../lib/resource.ts";
import { needs, type Operation, useRights } from "../../lib/rights.ts";
import { hrefWith, param, type Query } from "../../lib/router.ts";
import { Button, type ButtonProps } from "../../ui/button.tsx";
import { Command } from "../../ui/code.tsx";
import { Dialog } from "../../ui/dialog.tsx";
import { Card } from "../../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../../ui/paging.tsx";
import { Empty, Loaded } from "../../ui/states.tsx";
import { type Column, Table } from "../../ui/table.tsx";

export type * from "../../../src/api/http/v1/access-contract.ts";

type Page<Name extends string, Row> = Record<Name, readonly Row[]> &
  Record<"total" | "offset" | "limit", number>;

/** The rows share one request for the user's rights. */
const MayContext = createContext((_: Operation): boolean => false);

export function List<Name extends "users" | "acls" | "quotas" | "limits", Row>(props: {
  name: Name;
  noun: string;
  columns: readonly Column<Row>[];
  /** Narrows the list. */
  query?: Query;
  /** The open dialog. It appears once it is known that the feature is on. */
  dialog?: ComponentChildren;
  /** Says that the user's rights may hide rows. */
  hidden?: string | undefined;
  /** What the empty list says. */
  children: ComponentChildren;
}): VNode {
  const { name, noun } = props;
  const search = param("search");
  const resource = useApi<Page<Name, Row>>(`/${name}`, { search, ...props.query, ...pageQuery() });
  const { may } = useRights("cluster");
  if (isSecurityOff(resource.error)) return <SecurityOff />;
  return (
    <MayContext.Provider value={may}>
      <Card>
        <Loaded resource={resource}>
          {(page) =>
            page.total === 0 && search === undefined ? (
              <Empty
                icon="access"
                title={props.hidden ? `No ${noun}s that you may see` : `No ${noun}s yet`}
              >
                {props.hidden ?? props.children}
              </Empty>
            ) : (
              <>
                <div class="toolbar">
                  <ListSearch label={`Search ${noun}s`} />
                </div>
                {page.total === 0 ? (
                  <NoMatch noun={noun} />
                ) : (
                  <>
                    <Table
                      label={`List of ${noun}s`}
                      columns={props.columns}
                      rows={page[name]}
                      rowKey={(row) => JSON.stringify(row)}
                    />
                    <Pager noun={noun} page={page} />
                  </>
                )}
              </>
            )
          }
        </Loaded>
      </Card>
      {props.hidden && Boolean(resource.value?.total) && <p class="soft small">{props.hidden}</p>}
      <Command line={ottla(`${noun.toLowerCase()} list`)} />
      {(resource.value || resource.error) && props.dialog}
    </MayContext.Provider>
  );
}

function isSecurityOff(error: Error | undefined): boolean {
  return error instanceof RequestError && error.code === "SECURITY_DISABLED";
}

function SecurityOff(): VNode {
  const commands = (
    <>
      <Command line="ottla dev --secure --data .ottla/secure" />
      <Command line="ottla security init --hosts broker-1,broker-2,broker-3" />
    </>
  );
  const advice =
    "The first command starts a local cluster with TLS, logins and ACLs. The second writes the certificates and settings for a real one.";
  return (
    <>
      <Card>
        <Empty icon="access" tone="neutral" title="ACLs are off">
          Every client may do everything. {advice}
        </Empty>
      </Card>
      {commands}
      {param("dialog") === "create" && (
        <Dialog title="Turn ACLs on first">
          <div class="dialog-body stack">
            <p>
              An ACL cannot be added, because the brokers do not set{" "}
              <code>authorizer.class.name</code> and would not enforce it.
            </p>
            <p>{advice}</p>
            {commands}
          </div>
        </Dialog>
      )}
    </>
  );
}

/** A column with a button that opens a dialog for the row's `item`. */
export function actionColumn<Row>(
  dialog: "delete" | "edit",
  right: Operation,
  label: (row: Row) => string,
  item: (row: Row) => string,
): Column<Row> {
  return {
    title: dialog === "edit" ? "Edit" : "Delete",
    hideTitle: true,
    cell: (row) => (
      <RowButton
        right={right}
        icon={dialog === "edit" ? "edit" : "trash"}
        label={label(row)}
        href={hrefWith({ dialog, item: item(row) })}
      />
    ),
  };
}

function RowButton({ right, ...button }: ButtonProps & { right: Operation }): VNode {
  const unavailable = useContext(MayContext)(right) ? undefined : needs(right, "cluster");
  return <Button {...button} kind="quiet" compact iconOnly unavailable={unavailable} />;
}

/** On a phone, the fields of the columns that are left out. */
export function Details({ lines }: { lines: readonly (string | false | undefined)[] }): VNode {
  return (
    <>
      {lines.filter(Boolean).map((line) => (
        <div key={line} class="narrow-only soft small">
          {line}
        </div>
      ))}
    </>
  );
}

/** The JSON object in the `item` parameter of a delete dialog. A link may have anything there. */
export function itemToDelete<Item>(): Partial<Item> | undefined {
  if (param("dialog") !== "delete") return undefined;
  try {
    return { ...JSON.parse(param("item") ?? "") };
  } catch {
    return undefined;
  }
}
