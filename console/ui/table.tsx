/** A table that renders only the visible rows of a long list. */
import {
  elementScroll,
  observeElementOffset,
  observeElementRect,
  Virtualizer,
} from "@tanstack/virtual-core";
import type { ComponentChildren, RefObject, VNode } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { navigate } from "../lib/router.ts";

/** In pixels, as in styles/table.css. */
const ROW_HEIGHT = 40;
const LONG_COUNT = 60;
/** The least width of a column that has no width of its own, in rem. */
const FLEXIBLE_WIDTH = 8;

export interface Column<T> {
  readonly title: string;
  readonly cell: (row: T) => ComponentChildren;
  /** In rem. Columns without a width share the rest. */
  readonly width?: number;
  /** The width on a phone, if it differs. */
  readonly narrowWidth?: number;
  readonly number?: boolean;
  /** Leaves the column out on a phone. */
  readonly wideOnly?: boolean;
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
  const { columns, rows, rowHref } = props;
  const frame = useRef<HTMLElement>(null);
  const long = rows.length > LONG_COUNT;
  const visible = useVisibleRange(frame, rows.length);
  const [start, end] = long ? visible : [0, rows.length];
  const widths = {
    "--table-width": widthOf(columns.map((column) => column.width)),
    "--table-narrow-width": widthOf(
      columns
        .filter((column) => !column.wideOnly)
        .map((column) => column.narrowWidth ?? column.width),
    ),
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
      <table class="table" style={widths} aria-rowcount={rows.length + 1}>
        <thead>
          <tr aria-rowindex={1}>
            {columns.map((column) => (
              <th key={column.title} scope="col" class={classOf(column)} style={styleOf(column)}>
                <span class={column.hideTitle ? "visually-hidden" : undefined}>{column.title}</span>
              </th>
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
                  {column.cell(row)}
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

function styleOf<T>({ width, narrowWidth = width }: Column<T>): Record<string, string> {
  return width === undefined
    ? {}
    : { "--width": `${width}rem`, "--narrow-width": `${narrowWidth}rem` };
}

function widthOf(widths: readonly (number | undefined)[]): string {
  return `${widths.reduce<number>((sum, width = FLEXIBLE_WIDTH) => sum + width, 0)}rem`;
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
