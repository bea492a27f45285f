/** Search and paging for lists that the broker pages. Both live in the URL. */
import type { VNode } from "preact";
import { count, number } from "../lib/format.ts";
import { hrefWith, param, setParams } from "../lib/router.ts";
import { Button } from "./button.tsx";
import { Search } from "./fields.tsx";
import { Empty } from "./states.tsx";

const PAGE_SIZE = 50;
/** The browser sorts, so a sorted list loads as much as the API gives in one page. */
const SORTED_PAGE_SIZE = 1000;

/** The API's `offset` and `limit` for the page that the URL names. */
export function pageQuery(): { offset: number; limit: number } {
  const page = Number(param("page"));
  const limit = param("sort") === undefined ? PAGE_SIZE : SORTED_PAGE_SIZE;
  return { offset: (Number.isInteger(page) && page > 0 ? page - 1 : 0) * limit, limit };
}

export function ListSearch({ label }: { label: string }): VNode {
  return (
    <Search
      label={label}
      value={param("search") ?? ""}
      onChange={(search) => setParams({ search: search || null, page: null })}
    />
  );
}

export function NoMatch({ noun }: { noun: string }): VNode {
  const all = hrefWith({ search: null, state: null, type: null, page: null });
  return (
    <Empty
      icon="search"
      tone="neutral"
      title={`No ${noun} matches`}
      actions={<Button label="Show all" href={all} />}
    />
  );
}

export function Pager(props: {
  noun: string;
  page: { total: number; offset: number; limit: number };
}): VNode {
  const { total, offset, limit } = props.page;
  const current = Math.floor(offset / limit) + 1;
  const last = Math.max(1, Math.ceil(total / limit));
  const to = (page: number): string => hrefWith({ page: page > 1 && page });
  return (
    <div class="card-footer">
      <span>
        {last > 1 &&
          offset < total &&
          `${number(offset + 1)}–${number(Math.min(offset + limit, total))} of `}
        {count(total, props.noun)}
        {last > 1 && param("sort") !== undefined && ", sorted within this page"}
      </span>
      {(last > 1 || current > 1) && (
        <span class="row">
          <Button
            compact
            iconOnly
            icon="left"
            label="Previous page"
            href={to(Math.min(current - 1, last))}
            disabled={current === 1}
          />
          Page {number(current)} of {number(last)}
          <Button
            compact
            iconOnly
            icon="right"
            label="Next page"
            href={to(current + 1)}
            disabled={current >= last}
          />
        </span>
      )}
    </div>
  );
}

/** Pages through a list by cursors. `cursors` has one for each page after the first, up to the one that is shown. */
export function CursorPager(props: {
  cursors: readonly string[];
  next: string | null;
  onChange: (cursors: readonly string[]) => void;
  labels: readonly [previous: string, next: string];
}): VNode | null {
  const { cursors, next, onChange, labels } = props;
  if (next === null && cursors.length === 0) return null;
  return (
    <span class="row">
      <Button
        compact
        iconOnly
        icon="left"
        label={labels[0]}
        disabled={cursors.length === 0}
        onClick={() => onChange(cursors.slice(0, -1))}
      />
      Page {number(cursors.length + 1)}
      <Button
        compact
        iconOnly
        icon="right"
        label={labels[1]}
        disabled={next === null || next === cursors.at(-1)}
        onClick={() => onChange([...cursors, next ?? ""])}
      />
    </span>
  );
}
