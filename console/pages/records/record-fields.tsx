/** The controls that edit a record's parts. They change only the bytes that the user changes. */
import type { ComponentChildren, VNode } from "preact";
import { useRef } from "preact/hooks";
import type { TopicRecord } from "../../lib/contract.ts";
import { Button } from "../../ui/button.tsx";
import { TextField } from "../../ui/fields.tsx";
import { applyEdit, shownText } from "./line-breaks.ts";

export type Header = TopicRecord["headers"][number];

const MOST_ROWS = 14;

/** Text with line breaks always gets a text area, because an input would drop them. */
export function ExactField(props: {
  label: string;
  value: string;
  onChange: (value: string) => void;
  leastRows?: number;
  disabled?: boolean;
  placeholder?: string;
  hint?: ComponentChildren;
}): VNode {
  const { leastRows = 1, onChange, value, ...rest } = props;
  const shown = shownText(value);
  const rows = Math.min(Math.max(shown.split("\n", MOST_ROWS).length, leastRows), MOST_ROWS);
  // Changing back to an input would take the focus away.
  const isArea = useRef(false);
  isArea.current ||= rows > 1;
  return (
    <TextField
      {...rest}
      {...(isArea.current && { rows })}
      mono
      value={shown}
      onChange={(edited) => onChange(applyEdit(value, edited))}
    />
  );
}

export function HeaderFields(props: {
  headers: readonly Header[];
  onChange: (headers: readonly Header[]) => void;
}): VNode {
  const { headers, onChange } = props;
  const add = (): void => onChange([...headers, { key: "", value: "", encoding: "text" }]);
  return (
    <>
      {headers.map((header, index) => {
        const change = (changes: Partial<Header>): void =>
          onChange(headers.with(index, { ...header, ...changes }));
        const name = `Header ${index + 1}`;
        return (
          <div key={index} class="header-fields">
            <ExactField
              label={`${name} name`}
              value={header.key}
              onChange={(key) => change({ key })}
            />
            <ExactField
              label={`${name} value${header.encoding === "base64" ? " (base64)" : ""}`}
              placeholder={header.value === null ? "null" : ""}
              value={header.value ?? ""}
              onChange={(value) => change({ value })}
            />
            <Button
              iconOnly
              kind="quiet"
              icon="trash"
              label={`Remove header ${index + 1}`}
              onClick={() => onChange(headers.toSpliced(index, 1))}
            />
          </div>
        );
      })}
      <div>
        <Button compact icon="plus" label="Add a header" onClick={add} />
      </div>
    </>
  );
}
