import type { VNode } from "preact";
import { Icon, type IconName } from "./icon.tsx";

export interface ButtonProps {
  readonly label: string;
  readonly icon?: IconName;
  /** Shows only the icon. The label becomes the tooltip and the accessible name. */
  readonly iconOnly?: boolean;
  readonly kind?: "primary" | "danger" | "quiet";
  readonly compact?: boolean;
  /** Makes the button a link. */
  readonly href?: string;
  readonly submit?: boolean;
  readonly disabled?: boolean;
  /** Why the button cannot be used, such as a missing right. It is then disabled, and gives the reason. */
  readonly unavailable?: string | undefined;
  readonly pressed?: boolean;
  readonly onClick?: () => void;
}

export function Button(props: ButtonProps): VNode {
  const { label, icon, iconOnly, kind, compact, href, submit, unavailable, pressed, onClick } =
    props;
  const disabled = props.disabled || unavailable !== undefined;
  const shared = {
    class: ["button", kind, iconOnly && "icon-only", compact && "compact"]
      .filter(Boolean)
      .join(" "),
    "aria-label": iconOnly ? label : undefined,
    title: unavailable ?? (iconOnly ? label : undefined),
    children: [icon && <Icon key="icon" name={icon} size={15} />, !iconOnly && label],
  };
  if (href !== undefined && !disabled) return <a {...shared} href={href} />;
  return (
    <button
      {...shared}
      type={submit ? "submit" : "button"}
      disabled={disabled}
      aria-pressed={pressed}
      onClick={onClick}
    />
  );
}

/** A choice among a few views of the same thing. */
export function Segments<T extends string>(props: {
  label: string;
  options: readonly T[];
  value: T;
  onChange: (value: T) => void;
}): VNode {
  return (
    <fieldset class="segments" aria-label={props.label}>
      {props.options.map((option) => (
        <button
          key={option}
          type="button"
          aria-pressed={option === props.value}
          onClick={() => props.onChange(option)}
        >
          {option}
        </button>
      ))}
    </fieldset>
  );
}
