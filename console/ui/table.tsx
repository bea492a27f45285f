/** A sortable table that renders only the visible rows of a long list. */
import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from "@tanstack/virtual-core";
import type { ComponentChildren, RefObject, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { navigate, param, setParams } from "../lib/router.ts";
import { nextSort, type SortValue, sorted, sortKey } from "../lib/sorting.ts";

/** In pixels, as in styles/table.css. */
const ROW_HEIGHT = 40;
const LONG_COUNT = 60;

export interface Column<T> {
  readonly title: string;
  /** A shorter title for a phone. */
  readonly narrowTitle?: string;
  readonly cell: (row: T) => ComponentChildren;
  /** Makes the column sortable. */
  readonly sort?: (row: T) => SortValue;
  /** Never cuts the column's text. If a table is too narrow, the widest other columns give way. */
  readonly whole?: boolean;
  /** Wraps text that does not fit. A long list has rows of one height, and shows two lines. */
  readonly wrap?: boolean;
  /** Aligns to the right, and implies `whole`. */
  readonly number?: boolean;
  /** Leaves the column out on a phone. */
  readonly wideOnly?: boolean;
  /** For a column of buttons, which takes no spare width. */
  readonly hideTitle?: boolean;
}

export function Table<T>(props: {
  label: string;
  columns: readonly Column<T>[];
  rows: readonly T[];
  rowKey: (row: T) => string | number;
  /** Where a click on the row leads. One cell must hold the same link, for the keyboard. */
  rowHref?: (row: T) => string;
}): VNode {
  const { columns, rowHref } = props;
  const rows = inOrder(props.rows, columns);
  const frame = useRef<HTMLElement>(null);
  const long = rows.length > LONG_COUNT;
  const visible = useVisibleRange(frame, rows.length);
  const [start, end] = long ? visible : [0, rows.length];
  const tracks = {
    "--columns": columns.map(trackOf).join(" "),
    "--narrow-columns": columns
      .filter((column) => !column.wideOnly)
      .map(trackOf)
      .join(" "),
  };
  const spacer = (count: number): VNode | false =>
    count > 0 && (
      // biome-ignore lint/a11y/noAriaHiddenOnFocusable: a row cannot take the focus
      <tr class="spacer" aria-hidden="true">
        <td style={{ height: `${count * ROW_HEIGHT}px` }} />
      </tr>
    );
  const open = (event: MouseEvent, row: T): void => {
    const onControl = (event.target as Element).closest("a, button") !== null;
    if (rowHref && !onControl && getSelection()?.type !== "Range") navigate(rowHref(row));
  };
  return (
    <section
      ref={frame}
      class={long ? "table-frame long" : "table-frame"}
      aria-label={props.label}
      // biome-ignore lint/a11y/noNoninteractiveTabindex: the table must scroll by keyboard
      tabIndex={0}
    >
      <table class="table" style={tracks} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <Heading key={column.title} column={column} />
            ))}
          </tr>
        </thead>
        <tbody>
          {spacer(start)}
          {rows.slice(start, end).map((row, index) => (
            <tr
              key={props.rowKey(row)}
              class={rowHref && "opens"}
              aria-rowindex={start + index + 2}
              onClick={(event) => open(event, row)}
            >
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.wrap ? <div class="wrapped">{column.cell(row)}</div> : column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
          {spacer(rows.length - end)}
        </tbody>
      </table>
    </section>
  );
}

function classOf<T>({ number, wideOnly }: Column<T>): string {
  return `${number ? "number" : ""} ${wideOnly ? "wide-only" : ""}`;
}

function trackOf<T>({ hideTitle, number, whole }: Column<T>): string {
  if (hideTitle) return "max-content";
  return number || whole ? "minmax(max-content, auto)" : "minmax(4.5rem, auto)";
}

function directionOf<T>({ sort, title }: Column<T>): "ascending" | "descending" | undefined {
  if (sort === undefined) return undefined;
  if (param("sort") === sortKey(title)) return "ascending";
  return param("sort") === `-${sortKey(title)}` ? "descending" : undefined;
}

function inOrder<T>(rows: readonly T[], columns: readonly Column<T>[]): readonly T[] {
  const column = columns.find(directionOf);
  return column?.sort ? sorted(rows, column.sort, directionOf(column) === "descending") : rows;
}

function Heading<T>({ column }: { column: Column<T> }): VNode {
  const { hideTitle, narrowTitle, number = false, sort, title } = column;
  const text = narrowTitle ? (
    <>
      <span class="wide-only">{title}</span>
      <span class="narrow-only">{narrowTitle}</span>
    </>
  ) : (
    <span class={hideTitle ? "visually-hidden" : undefined}>{title}</span>
  );
  const reorder = (): void =>
    setParams({ sort: nextSort(param("sort"), sortKey(title), number), page: null });
  return (
    <th scope="col" class={classOf(column)} aria-sort={directionOf(column)}>
      {sort ? (
        <button type="button" title={`Sort by ${title.toLowerCase()}`} onClick={reorder}>
          {text}
        </button>
      ) : (
        text
      )}
    </th>
  );
}

const rowHeight = (): number => ROW_HEIGHT;

/** The first row to render, and the row after the last. */
function useVisibleRange(frame: RefObject<HTMLElement | null>, count: number): [number, number] {
  const [, setVersion] = useState(0);
  const options = {
    count,
    overscan: 8,
    estimateSize: rowHeight,
    initialRect: { width: 0, height: innerHeight },
    getScrollElement: () => frame.current,
    observeElementRect,
    observeElementOffset,
    scrollToFn: elementScroll,
    onChange: () => setVersion((version) => version + 1),
  };
  const [virtualizer] = useState(() => new Virtualizer<HTMLElement, HTMLElement>(options));
  virtualizer.setOptions(options);
  useLayoutEffect(() => virtualizer._didMount(), [virtualizer]);
  useLayoutEffect(() => virtualizer._willUpdate());
  const items = virtualizer.getVirtualItems();
  return [items[0]?.index ?? 0, (items.at(-1)?.index ?? -1) + 1];
}
