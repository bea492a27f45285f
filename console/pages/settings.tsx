/** The settings of a topic or a broker. Those that differ from the default come first. */
import type { VNode } from "preact";
import { measureOf, parseQuantity } from "../../src/core/base/quantities.ts";
import type { Setting } from "../lib/contract.ts";
import { duration, printable, size } from "../lib/format.ts";
import { hrefWith, param, setParams } from "../lib/router.ts";
import { Button } from "../ui/button.tsx";
import { Checkbox } from "../ui/fields.tsx";
import { ListSearch } from "../ui/paging.tsx";
import { Empty } from "../ui/states.tsx";
import { Badge } from "../ui/status.tsx";
import { type Column, Table } from "../ui/table.tsx";

const SOURCES: Readonly<Record<string, string>> = {
  DYNAMIC_TOPIC_CONFIG: "Topic",
  DYNAMIC_BROKER_CONFIG: "Broker",
  DYNAMIC_DEFAULT_BROKER_CONFIG: "Cluster",
  STATIC_BROKER_CONFIG: "Broker file",
};

const isChanged = ({ source }: Setting): boolean => source !== "DEFAULT_CONFIG";
const editHref = ({ key }: Setting): string => hrefWith({ dialog: "setting", item: key });

const LONGEST = 2n ** 63n - 1n;

/** A duration or a size in words, such as "7 ms". Undefined for any other value. */
export function readable(key: string, value: string): string | undefined {
  const measure = measureOf(key);
  const amount = measure === "count" ? undefined : parseQuantity(value, measure);
  if (amount === undefined) return undefined;
  if (amount === LONGEST || (amount === -1n && /retention\.\w+$/.test(key))) return "unlimited";
  if (amount < 0n) return undefined;
  return (measure === "ms" ? duration : size)(Number(amount));
}

const COLUMNS: readonly Column<Setting>[] = [
  {
    title: "Setting",
    wrap: true,
    sort: (row) => row.key,
    cell: ({ key, documentation }) => (
      <span class="mono" title={`${key}: ${documentation}`}>
        {key.split(/(?<=\.)/).map((part) => [part, <wbr key="break" class="narrow-only" />])}
      </span>
    ),
  },
  {
    title: "Value",
    wrap: true,
    cell: ({ key, value }) => (
      <>
        <span class="mono" title={value}>
          {printable(value)}
        </span>{" "}
        <span class="soft small">{readable(key, value)?.replace(/.+/, "($&)")}</span>
      </>
    ),
  },
  {
    title: "Set by",
    sort: (row) => row.source,
    whole: true,
    wideOnly: true,
    cell: (setting) => (
      <span class="row">
        {isChanged(setting) ? (
          <Badge tone={setting.overridden ? "accent" : "neutral"}>
            {SOURCES[setting.source] ?? setting.source}
          </Badge>
        ) : (
          <span class="soft">Default</span>
        )}
        {!setting.hasEffect && <span class="soft small">no effect</span>}
      </span>
    ),
  },
];

const EDIT: Column<Setting> = {
  title: "Edit",
  hideTitle: true,
  cell: (setting) => (
    <Button
      compact
      iconOnly
      kind="quiet"
      icon="edit"
      label={`Edit ${setting.key}`}
      href={editHref(setting)}
    />
  ),
};

export function SettingsList(props: { settings: readonly Setting[]; editable?: boolean }): VNode {
  const search = (param("search") ?? "").toLowerCase();
  const changedOnly = param("changed") !== undefined;
  const rank = (setting: Setting): number =>
    Number(setting.overridden) + Number(isChanged(setting));
  const rows = props.settings
    .filter((setting) => setting.key.includes(search) && (!changedOnly || isChanged(setting)))
    .sort((left, right) => rank(right) - rank(left) || left.key.localeCompare(right.key));
  return (
    <>
      <div class="toolbar">
        <ListSearch label="Search settings" />
        <Checkbox
          label="Changed only"
          value={changedOnly}
          onChange={(changed) => setParams({ changed })}
        />
      </div>
      {rows.length === 0 ? (
        <Empty icon="search" tone="neutral" title="No setting matches" />
      ) : (
        <Table
          label="List of settings"
          rows={rows}
          rowKey={({ key }) => key}
          {...(props.editable
            ? { columns: [...COLUMNS, EDIT], rowHref: editHref }
            : { columns: COLUMNS })}
        />
      )}
    </>
  );
}
