/** Text in a fixed-width font, with a button that copies it. */
import type { ComponentChildren, VNode } from "preact";
import { useEffect, useState } from "preact/hooks";
import { whatToFillIn } from "../lib/credentials.ts";
import { printable } from "../lib/format.ts";
import type { Token } from "../lib/json-text.ts";
import { Button } from "./button.tsx";

const COPIED_MS = 1500;

export function Tokens({ tokens }: { tokens: readonly Token[] }): VNode {
  return (
    <>
      {tokens.map(({ kind, text }, index) =>
        kind === "plain" ? (
          printable(text)
        ) : (
          <span key={index} class={`token-${kind}`}>
            {printable(text)}
          </span>
        ),
      )}
    </>
  );
}

/** `text` is what the button copies, and what is shown unless there are children. */
export function Code(props: {
  text: string;
  label: string;
  kind?: "command";
  children?: ComponentChildren;
}): VNode {
  const [copied, setCopied] = useState(false);
  useEffect(() => {
    const timer = copied ? setTimeout(() => setCopied(false), COPIED_MS) : undefined;
    return () => clearTimeout(timer);
  }, [copied]);
  return (
    <div class={`code ${props.kind ?? ""}`}>
      {/* biome-ignore lint/a11y/noNoninteractiveTabindex: long text must scroll by keyboard */}
      <pre tabIndex={0}>{props.children ?? printable(props.text)}</pre>
      <Button
        kind="quiet"
        compact
        iconOnly
        icon={copied ? "check" : "copy"}
        label={copied ? "Copied" : `Copy ${props.label}`}
        onClick={() => void copy(props.text).then(setCopied)}
      />
    </div>
  );
}

/** The command line that does the same as the page or dialog around it. */
export function Command({ line }: { line: string }): VNode {
  // A browser would otherwise break a line after a dash within an option.
  const parts = printable(line).split(/(?<= )(-[a-z-]+)/);
  const code = (
    <Code kind="command" label="command" text={line}>
      {parts.map((part, index) =>
        index % 2 === 0 ? (
          part
        ) : (
          <span key={index} class="option">
            {part}
          </span>
        ),
      )}
    </Code>
  );
  const advice = whatToFillIn(line);
  if (advice.length === 0) return code;
  return (
    <div>
      {code}
      <p class="soft small">{advice.join(" ")}</p>
    </div>
  );
}

async function copy(text: string): Promise<boolean> {
  try {
    await navigator.clipboard.writeText(text);
    return true;
  } catch {
    // Browsers offer the clipboard API only on HTTPS and loopback addresses.
    const fill = (event: ClipboardEvent): void => {
      event.clipboardData?.setData("text/plain", text);
      event.preventDefault();
    };
    document.addEventListener("copy", fill);
    const done = document.execCommand("copy");
    document.removeEventListener("copy", fill);
    return done;
  }
}
