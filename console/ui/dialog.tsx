/** Modal dialogs. The `dialog` parameter of the URL names the one that is open. */

import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { RequestError } from "../lib/api.ts";
import { refreshAll } from "../lib/resource.ts";
import { address, setParams } from "../lib/router.ts";
import { Button } from "./button.tsx";
import { Command } from "./code.tsx";
import { Checkbox } from "./fields.tsx";
import { Notice } from "./status.tsx";
import { toast } from "./toasts.tsx";

/** `item` names what the dialog acts on, such as a setting. */
export const closeDialog = (): void => setParams({ dialog: null, item: null });

interface DialogProps {
  readonly title: string;
  readonly kind?: "wide" | "drawer";
  readonly onClose?: () => void;
  readonly children: ComponentChildren;
}

export function Dialog({ title, kind, onClose = closeDialog, children }: DialogProps): VNode {
  const element = useRef<HTMLDialogElement>(null);
  const id = useId();
  useLayoutEffect(() => {
    const dialog = element.current;
    dialog?.showModal();
    (dialog?.querySelector<HTMLElement>("input, select, textarea") ?? dialog)?.focus();
    // Closing returns the focus to the control that opened the dialog.
    return () => dialog?.close();
  }, []);
  return (
    <dialog
      ref={element}
      class={`dialog ${kind ?? ""}`}
      aria-labelledby={id}
      tabIndex={-1}
      onCancel={onClose}
      {...{ closedby: kind === "drawer" ? "any" : "closerequest" }}
    >
      <div class="dialog-header">
        <h2 id={id}>{title}</h2>
        <Button label="Close" icon="close" kind="quiet" iconOnly onClick={onClose} />
      </div>
      {children}
    </dialog>
  );
}

/** A form that makes one change. It shows the equivalent command, and stays open on failure. */
export function ActionDialog(
  props: DialogProps & {
    action: string;
    danger?: boolean;
    disabled?: boolean;
    command: string | undefined;
    /** Resolves to the message to show. `confirm` is true once the user has accepted the loss that the broker named. */
    run: (confirm: boolean) => Promise<string>;
    /** Replaces closing the dialog after success. */
    onDone?: () => void;
  },
): VNode {
  const [busy, setBusy] = useState(false);
  const [error, setError] = useState<string>();
  const [loss, setLoss] = useState<{ command: string | undefined; isAccepted: boolean }>();
  // The command line has the form's values, so an edit withdraws the confirmation.
  const asked = loss?.command === props.command ? loss : undefined;
  const form = useRef<HTMLFormElement>(null);
  // In a long form the error would appear below the visible part.
  useLayoutEffect(() => {
    if (error === undefined) return;
    form.current?.querySelector('[role="alert"]')?.scrollIntoView({ block: "center" });
  }, [error]);
  async function submit(): Promise<void> {
    const opened = address.value.href;
    setBusy(true);
    setError(undefined);
    try {
      toast(await props.run(asked?.isAccepted === true));
      if (address.value.href === opened) (props.onDone ?? closeDialog)();
    } catch (thrown) {
      setError((thrown as Error).message);
      const isAsking = (thrown as RequestError).code === "CONFIRMATION_REQUIRED";
      setLoss(isAsking ? { command: props.command, isAccepted: false } : undefined);
    }
    setBusy(false);
    refreshAll();
  }
  return (
    <Dialog {...props}>
      <form
        ref={form}
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy && !props.disabled) void submit();
        }}
      >
        <div class="dialog-body stack">
          {props.children}
          {error !== undefined && (
            <Notice tone="bad" alert>
              {error}
            </Notice>
          )}
          {asked && (
            <Checkbox
              label="Make this change anyway"
              value={asked.isAccepted}
              onChange={(isAccepted) => setLoss({ ...asked, isAccepted })}
            />
          )}
          {props.command !== undefined && (
            <Command line={props.command + (asked?.isAccepted ? " --confirm" : "")} />
          )}
        </div>
        <div class="dialog-footer">
          <Button label="Cancel" onClick={props.onClose ?? closeDialog} />
          <Button
            submit
            label={props.action}
            kind={props.danger || asked ? "danger" : "primary"}
            disabled={busy || props.disabled === true}
          />
        </div>
      </form>
    </Dialog>
  );
}
