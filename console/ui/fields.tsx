/** Form controls with their labels. */
import type { ComponentChildren, VNode } from "preact";
import { useId } from "preact/hooks";
import { Icon } from "./icon.tsx";

interface FieldProps<T> {
  readonly label: string;
  readonly hint?: ComponentChildren;
  readonly value: T;
  readonly onChange: (value: T) => void;
}

export function Field(props: {
  id: string;
  label: string;
  hint?: ComponentChildren;
  children: ComponentChildren;
}): VNode {
  return (
    <div class="field">
      <label for={props.id}>{props.label}</label>
      {props.children}
      {props.hint && (
        <p class="soft small" id={`${props.id}-hint`}>
          {props.hint}
        </p>
      )}
    </div>
  );
}

/** `rows` makes it a text area, and `min` a field for whole numbers. */
export function TextField(
  props: FieldProps<string> & {
    placeholder?: string;
    required?: boolean;
    disabled?: boolean;
    mono?: boolean;
    rows?: number;
    min?: number;
    dateTime?: boolean;
    secret?: boolean;
    autocomplete?: string;
  },
): VNode {
  const id = useId();
  const { label, hint, value, placeholder, required, disabled, rows, min } = props;
  const shared = {
    id,
    value,
    placeholder,
    required,
    disabled,
    class: props.mono ? "input mono" : "input",
    autocomplete: props.autocomplete ?? "off",
    autocapitalize: "off",
    spellcheck: false,
    "aria-describedby": hint ? `${id}-hint` : undefined,
    onInput: (event: { currentTarget: { value: string } }) =>
      props.onChange(event.currentTarget.value),
  } as const;
  let control = <input {...shared} type="text" />;
  if (rows !== undefined) control = <textarea {...shared} rows={rows} />;
  else if (min !== undefined) control = <input {...shared} type="number" min={min} step={1} />;
  else if (props.secret) control = <input {...shared} type="password" />;
  else if (props.dateTime) control = <input {...shared} type="datetime-local" step={1} />;
  return (
    <Field id={id} label={label} hint={hint}>
      {control}
    </Field>
  );
}

/** Each option is a value and its label. `bare` shows the control without the label above it. */
export function Select<T extends string>(
  props: FieldProps<T> & { options: readonly (readonly [T, string])[]; bare?: boolean },
): VNode {
  const id = useId();
  const control = (
    <select
      id={id}
      class="input"
      aria-label={props.bare ? props.label : undefined}
      value={props.value}
      onChange={(event) => props.onChange(event.currentTarget.value as T)}
    >
      {props.options.map(([value, label]) => (
        <option key={value} value={value}>
          {label}
        </option>
      ))}
    </select>
  );
  return props.bare ? (
    control
  ) : (
    <Field id={id} label={props.label} hint={props.hint}>
      {control}
    </Field>
  );
}

/** `bare` shows the box without its label. */
export function Checkbox(props: FieldProps<boolean> & { bare?: boolean }): VNode {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={props.value}
        onChange={(event) => props.onChange(event.currentTarget.checked)}
      />
      {props.bare ? <span class="visually-hidden">{props.label}</span> : props.label}
    </label>
  );
}

export function Search(props: FieldProps<string>): VNode {
  return (
    <div class="search">
      <Icon name="search" />
      <input
        class="input"
        type="search"
        aria-label={props.label}
        placeholder={props.label}
        spellcheck={false}
        value={props.value}
        onInput={(event) => props.onChange(event.currentTarget.value)}
      />
    </div>
  );
}
