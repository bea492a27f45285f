/** The rate limits of users, client ids and addresses. */
import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { measureOf, parseQuantity } from "../../../src/core/base/quantities.ts";
import { quotaMistake, unambiguous } from "../../../src/core/security/ineffective.ts";
import { isEnforced } from "../../../src/core/security/quota/entity.ts";
import { send } from "../../lib/api.ts";
import { ottla } from "../../lib/cluster.ts";
import type { Options } from "../../lib/command-line.ts";
import { NONE, number, size } from "../../lib/format.ts";
import { done, nothingToDo, type Result } from "../../lib/results.ts";
import { param } from "../../lib/router.ts";
import { ActionDialog } from "../../ui/dialog.tsx";
import { TextField } from "../../ui/fields.tsx";
import { Badge, Notice } from "../../ui/status.tsx";
import type { Column } from "../../ui/table.tsx";
import { actionColumn, type Changed, Details, itemToDelete, List, type Quota } from "./list.tsx";

type Entity = Quota["entity"];

function partsOf({ clientId, ip, user }: Entity): [string, string | null][] {
  return Object.entries({ user, "client-id": clientId, ip }).flatMap(([kind, name]) =>
    name === undefined ? [] : [[kind, name] as [string, string | null]],
  );
}

const titleOf = (entity: Entity): string =>
  partsOf(entity)
    .map(([kind, name]) => (name === null ? `default ${kind}` : `${kind} ${unambiguous(name)}`))
    .join(", ");

const flagsOf = (entity: Entity): Options =>
  Object.fromEntries(
    partsOf(entity).map(([kind, name]) =>
      name === null ? [`default-${kind}`, true] : [kind, name],
    ),
  );

const rate = (value: number | undefined): string =>
  value === undefined ? NONE : `${size(value)}/s`;

function linesOf(values: Quota["values"]): string[] {
  const labels: Readonly<Record<string, (value: number) => string>> = {
    producer_byte_rate: (value) => `Produce ${rate(value)}`,
    consumer_byte_rate: (value) => `Fetch ${rate(value)}`,
    controller_mutation_rate: (value) => `Partition changes ${value}/s`,
  };
  return Object.entries(values).map(
    ([key, value]) => labels[key]?.(value) ?? `${key} ${number(value)}, not enforced`,
  );
}

function Subject({ entity, values }: Quota): VNode {
  const warning = quotaMistake(entity, { takesTokens: true })?.message;
  return (
    <>
      {titleOf(entity)}
      {warning && (
        <span title={warning}>
          {" "}
          <Badge tone="warn">Check this name</Badge>
        </span>
      )}
      <Details lines={linesOf(values)} />
    </>
  );
}

const COLUMNS: readonly Column<Quota>[] = [
  {
    title: "Applies to",
    sort: (row) => titleOf(row.entity),
    wrap: true,
    cell: (quota) => <Subject {...quota} />,
  },
  {
    title: "Produce",
    sort: (row) => row.values.producer_byte_rate,
    number: true,
    wideOnly: true,
    cell: ({ values }) => rate(values.producer_byte_rate),
  },
  {
    title: "Fetch",
    sort: (row) => row.values.consumer_byte_rate,
    number: true,
    wideOnly: true,
    cell: ({ values }) => rate(values.consumer_byte_rate),
  },
  {
    title: "Partition changes",
    number: true,
    wideOnly: true,
    cell: ({ values: { controller_mutation_rate: perSecond } }) =>
      perSecond ? `${perSecond}/s` : NONE,
  },
  {
    title: "Not enforced",
    wideOnly: true,
    cell: ({ values }) =>
      Object.entries(values)
        .filter(([key]) => !isEnforced(key))
        .map(([key, value]) => `${key} ${number(value)}`)
        .join(", "),
  },
  actionColumn<Quota>(
    "delete",
    "alter-configs",
    ({ entity }) => `Remove the quotas of ${titleOf(entity)}`,
    JSON.stringify,
  ),
];

export function Quotas(): VNode {
  const { entity, values } = itemToDelete<Quota>() ?? {};
  return (
    <>
      <List name="quotas" noun="quota" columns={COLUMNS}>
        A quota limits the bytes per second that a user or a client id produces or fetches on each
        broker. A faster client is slowed down.
      </List>
      {param("dialog") === "create" && <SetQuota />}
      {entity && values && <Remove entity={entity} values={values} />}
    </>
  );
}

function SetQuota(): VNode {
  const [user, setUser] = useState("");
  const [clientId, setClientId] = useState("");
  const [produce, setProduce] = useState("");
  const [fetch, setFetch] = useState("");
  const [mutations, setMutations] = useState("");
  const nameOf = (text: string) => (text === "*" ? null : text || undefined);
  const entity = { user: nameOf(user), clientId: nameOf(clientId) };
  const rates = Object.entries({
    producer_byte_rate: produce,
    consumer_byte_rate: fetch,
    controller_mutation_rate: mutations,
  })
    .filter(([, text]) => text !== "")
    .map(([key, text]) => [key, Number(parseQuantity(text, measureOf(key)))] as const);
  const isBad = rates.some(([, value]) => !(value > 0));
  async function run(): Promise<Result> {
    const { changed } = await send<Changed>("PATCH", "/quotas", {
      entity,
      values: Object.fromEntries(rates),
    });
    return changed
      ? done(`Set the quota of ${titleOf(entity)}.`)
      : nothingToDo(`The quota of ${titleOf(entity)} already has these values.`);
  }
  return (
    <ActionDialog
      title="Set a quota"
      action="Set quota"
      disabled={rates.length === 0 || isBad || partsOf(entity).length === 0}
      command={ottla(
        "quota set",
        rates.map((each) => each.join("=")),
        flagsOf(entity),
      )}
      run={run}
    >
      <div class="field-grid">
        <TextField label="User" value={user} onChange={setUser} />
        <TextField label="Client id" value={clientId} onChange={setClientId} />
        <TextField
          label="Produce bytes per second"
          placeholder="10MiB"
          value={produce}
          onChange={setProduce}
        />
        <TextField
          label="Fetch bytes per second"
          placeholder="10MiB"
          value={fetch}
          onChange={setFetch}
        />
        <TextField
          label="Partition changes per second"
          min={1}
          value={mutations}
          onChange={setMutations}
        />
      </div>
      {isBad && (
        <Notice tone="warn">
          Write a rate as a whole number above 0. Bytes can have a unit, such as 10MiB.
        </Notice>
      )}
      <p class="soft small">
        Give a user, a client id or both. * sets the default for those without a quota of their own.
      </p>
    </ActionDialog>
  );
}

function Remove({ entity, values }: Quota): VNode {
  async function run(): Promise<Result> {
    const removed = Object.fromEntries(Object.keys(values).map((key) => [key, null]));
    const { changed } = await send<Changed>("PATCH", "/quotas", { entity, values: removed });
    return changed
      ? done(`Removed the quotas of ${titleOf(entity)}.`)
      : nothingToDo(`The quotas of ${titleOf(entity)} were already gone.`);
  }
  return (
    <ActionDialog
      title={`Remove the quotas of ${titleOf(entity)}`}
      action="Remove quotas"
      danger
      command={ottla("quota remove", Object.keys(values), flagsOf(entity))}
      run={run}
    >
      <p>This removes: {linesOf(values).join("; ")}.</p>
      <p>The next less specific quota applies, if there is one.</p>
    </ActionDialog>
  );
}
