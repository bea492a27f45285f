/** Transactional producers, and the transaction that each has open. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { idPath } from "../lib/api.ts";
import { ottla } from "../lib/cluster.ts";
import type { AbortResult, Transaction, TransactionPage } from "../lib/contract.ts";
import { count, dateTime, duration, NONE, number, shownId } from "../lib/format.ts";
import { useApi } from "../lib/resource.ts";
import { needs, useRights } from "../lib/rights.ts";
import { hrefWith, param, queryString, setParams, topicHref } from "../lib/router.ts";
import { noneVisible } from "../lib/session.ts";
import { Button } from "../ui/button.tsx";
import { Command } from "../ui/code.tsx";
import { ActionDialog, Dialog } from "../ui/dialog.tsx";
import { Select } from "../ui/fields.tsx";
import { Card, Facts, Page } from "../ui/layout.tsx";
import { ListSearch, NoMatch, Pager, pageQuery } from "../ui/paging.tsx";
import { Empty, Loaded } from "../ui/states.tsx";
import { Badge, Notice, type Tone, Unknown } from "../ui/status.tsx";
import { type Column, Table } from "../ui/table.tsx";
import { confirmPreview } from "./groups/confirm-preview.ts";

const STATES: Readonly<Record<string, readonly [Tone, string]>> = {
  Ongoing: ["info", "Open"],
  PrepareCommit: ["warn", "Committing"],
  PrepareAbort: ["warn", "Aborting"],
  CompleteCommit: ["good", "Committed"],
  CompleteAbort: ["neutral", "Aborted"],
  Empty: ["neutral", "Empty"],
};
const STATE_OPTIONS = [
  ["", "All states"] as const,
  ...Object.entries(STATES).map(([state, [, label]]) => [state, label] as const),
];

const HIDDEN = "It also has partitions in topics that you may not describe.";

const detailHref = ({ transactionalId }: Transaction): string => hrefWith({ id: transactionalId });
const openFor = ({ startedAtMs }: Transaction): string =>
  startedAtMs === null ? NONE : duration(Date.now() - startedAtMs);

function State({ transaction: { state } }: { transaction: Transaction }): VNode {
  const [tone, label] = STATES[state] ?? ["neutral", state];
  return (
    <Badge tone={tone} dot>
      {label}
    </Badge>
  );
}

const COLUMNS: readonly Column<Transaction>[] = [
  {
    title: "Transactional id",
    wrap: true,
    sort: (row) => row.transactionalId,
    cell: (row) => <a href={detailHref(row)}>{shownId(row.transactionalId)}</a>,
  },
  {
    title: "State",
    sort: (row) => STATES[row.state]?.[1] ?? row.state,
    whole: true,
    cell: (row) => <State transaction={row} />,
  },
  {
    title: "Open for",
    sort: (row) => row.startedAtMs && -row.startedAtMs,
    number: true,
    cell: openFor,
  },
  {
    title: "Timeout",
    sort: (row) => row.timeoutMs,
    number: true,
    wideOnly: true,
    cell: ({ timeoutMs }) => duration(timeoutMs),
  },
  {
    title: "Partitions",
    sort: (row) => row.partitions.length,
    number: true,
    wideOnly: true,
    cell: ({ hasHiddenTopics, partitions }) =>
      hasHiddenTopics ? <Unknown why={HIDDEN} /> : number(partitions.length),
  },
  {
    title: "Producer id",
    sort: (row) => row.producerId,
    number: true,
    wideOnly: true,
    cell: ({ producerId }) => producerId,
  },
  {
    title: "Coordinator",
    sort: (row) => row.coordinator,
    number: true,
    wideOnly: true,
    cell: ({ coordinator }) => `Broker ${coordinator}`,
  },
];

export function TransactionsPage(): VNode {
  const id = param("id");
  return (
    <Page
      title="Transactions"
      summary="An open transaction holds back read_committed consumers of its partitions."
    >
      <Card>
        <List />
      </Card>
      <Command line={ottla("transaction list")} />
      {id !== undefined && <Detail key={id} id={id} />}
    </Page>
  );
}

function List(): VNode {
  const [search, state] = [param("search"), param("state")];
  const resource = useApi<TransactionPage>("/transactions", { search, state, ...pageQuery() });
  return (
    <>
      <div class="toolbar">
        <ListSearch label="Search transactional ids" />
        <Select
          bare
          label="State"
          options={STATE_OPTIONS}
          value={state ?? ""}
          onChange={(chosen) => setParams({ state: chosen || null, page: null })}
        />
      </div>
      <Loaded resource={resource}>
        {(page) => {
          if (page.total === 0 && (search ?? state) !== undefined)
            return <NoMatch noun="transaction" />;
          if (page.total === 0) {
            return (
              <Empty icon="transactions" title={noneVisible("transactions")}>
                A producer with a transactional id writes to several partitions atomically, and
                appears here.
              </Empty>
            );
          }
          return (
            <>
              <Table
                label="List of transactions"
                columns={COLUMNS}
                rows={page.transactions}
                rowKey={(row) => row.transactionalId}
                rowHref={detailHref}
              />
              <Pager noun="transactional id" page={page} />
            </>
          );
        }}
      </Loaded>
    </>
  );
}

function Detail({ id }: { id: string }): VNode {
  const resource = useApi<Transaction>(idPath("transactions", id));
  const rights = useRights("transactional-id", id);
  if (param("dialog") === "abort" && resource.value !== undefined)
    return <Abort latest={resource.value} />;
  return (
    <Dialog kind="drawer" title={shownId(id)} onClose={() => setParams({ id: null })}>
      <div class="dialog-body stack">
        <Loaded resource={resource}>
          {(transaction) => (
            <>
              <Facts
                facts={{
                  State: <State transaction={transaction} />,
                  Started:
                    transaction.startedAtMs === null
                      ? NONE
                      : `${dateTime(transaction.startedAtMs)}, ${openFor(transaction)} ago`,
                  Timeout: duration(transaction.timeoutMs),
                  Producer: `Id ${transaction.producerId}, epoch ${transaction.producerEpoch}`,
                  Coordinator: `Broker ${transaction.coordinator}`,
                }}
              />
              {transaction.partitions.length > 0 && (
                <Card title={count(transaction.partitions.length, "partition")}>
                  <Table
                    label="Partitions of the transaction"
                    rows={transaction.partitions}
                    rowKey={({ topic, partition }) => `${topic} ${partition}`}
                    columns={[
                      {
                        title: "Topic",
                        cell: ({ topic, partition }) => (
                          <a href={topicHref(topic, undefined, { partition })}>{topic}</a>
                        ),
                      },
                      {
                        title: "Partition",
                        number: true,
                        cell: ({ partition }) => partition,
                      },
                    ]}
                  />
                </Card>
              )}
              {transaction.hasHiddenTopics && <Notice tone="info">{HIDDEN}</Notice>}
              <Command line={ottla("transaction describe", [id])} />
              {transaction.state === "Ongoing" && (
                <div>
                  <Button
                    label="Abort transaction"
                    href={hrefWith({ dialog: "abort" })}
                    unavailable={
                      rights.isKnown && !rights.may("write")
                        ? needs("write", "transactional-id", id)
                        : undefined
                    }
                  />
                </div>
              )}
            </>
          )}
        </Loaded>
      </div>
    </Dialog>
  );
}

function Abort({ latest }: { latest: Transaction }): VNode {
  // The page refreshes, but the confirmation stays with the transaction that it first showed.
  const [{ hasHiddenTopics, partitions, startedAtMs, transactionalId: id }] = useState(latest);
  const [route, own] = idPath("transactions", id, "/abort").split("?");
  const target = route + queryString({ startedAtMs: startedAtMs ?? undefined }, own);
  const topics = [...new Set(partitions.map(({ topic }) => topic))].join(", ");
  return (
    <ActionDialog
      title={`Abort ${shownId(id)}`}
      action="Abort transaction"
      danger
      disabled={startedAtMs === null}
      command={
        startedAtMs === null
          ? undefined
          : ottla("transaction abort", [id], { "started-at-ms": startedAtMs })
      }
      run={() => confirmPreview<AbortResult>(target)}
    >
      {startedAtMs === null ? (
        <Notice tone="info">No transaction is open.</Notice>
      ) : (
        <Notice tone="warn">
          This aborts the transaction that began at {dateTime(startedAtMs)}
          {topics && ` and has written to ${topics}`}. {hasHiddenTopics && `${HIDDEN} `}
          Consumers that read committed records will never see its records, and its producer's
          commit fails.
        </Notice>
      )}
    </ActionDialog>
  );
}
