/** Modal dialogs. The `dialog` parameter of the URL names the one that is open. */

import type { ComponentChildren, VNode } from "preact";
import { useId, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { RequestError } from "../lib/api.ts";
import { confirmed } from "../lib/command-line.ts";
import { printable } from "../lib/format.ts";
import { withDoubt } from "../lib/repeats.ts";
import { refreshAll } from "../lib/resource.ts";
import { isUnfinished, type Result, refused, runningCount, show } from "../lib/results.ts";
import { address, setParams } from "../lib/router.ts";
import { Button } from "./button.tsx";
import { Command } from "./code.tsx";
import { Checkbox } from "./fields.tsx";
import { TONES } from "./results.tsx";
import { Notice } from "./status.tsx";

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

/**
 * A form that makes one change, and shows the equivalent command. It stays open while something is left
 * to do. A result that arrives after it has closed is shown on the page.
 */
export function ActionDialog(
  props: DialogProps & {
    action: string;
    danger?: boolean;
    disabled?: boolean;
    command: string | undefined;
    /** An error counts as a refusal. `confirm` is true once the user has accepted the loss that the broker named. */
    run: (confirm: boolean) => Promise<Result>;
    /** Replaces closing the dialog after success. */
    onDone?: () => void;
  },
): VNode {
  const [busy, setBusy] = useState(false);
  const [unfinished, setUnfinished] = useState<Result>();
  const [loss, setLoss] = useState<{ command: string | undefined; isAccepted: boolean }>();
  // The command line has the form's values, so an edit withdraws the confirmation.
  const asked = loss?.command === props.command ? loss : undefined;
  const answer = useRef<HTMLDivElement>(null);
  const form = useRef<HTMLFormElement>(null);
  // The button lost the focus while it was disabled, and a long form would hide the answer.
  useLayoutEffect(() => {
    answer.current?.focus();
    answer.current?.scrollIntoView({ block: "center" });
  }, [unfinished]);
  // The login form or a refresh can remove the dialog. Only the user's closing of it ends its answer.
  const unread = useRef<Result>(undefined);
  useLayoutEffect(
    () => () => {
      if (unread.current !== undefined) show(unread.current);
    },
    [],
  );
  async function attempt(): Promise<Result> {
    try {
      const result = await props.run(asked?.isAccepted === true);
      setLoss(undefined);
      return result;
    } catch (thrown) {
      const isAsking = (thrown as RequestError).code === "CONFIRMATION_REQUIRED";
      setLoss(isAsking ? { command: props.command, isAccepted: false } : undefined);
      return refused((thrown as Error).message);
    }
  }
  async function submit(): Promise<void> {
    const opened = address.value.href;
    setBusy(true);
    setUnfinished(undefined);
    unread.current = undefined;
    runningCount.value++;
    const result = withDoubt(await attempt());
    if (isUnfinished(result.outcome) && form.current !== null) {
      unread.current = result;
      setUnfinished(result);
    } else show(result);
    runningCount.value--;
    if (!isUnfinished(result.outcome) && address.value.href === opened) {
      (props.onDone ?? closeDialog)();
    }
    setBusy(false);
    refreshAll();
  }
  function close(): void {
    unread.current = undefined;
    (props.onClose ?? closeDialog)();
  }
  return (
    <Dialog {...props} onClose={close}>
      <form
        ref={form}
        onSubmit={(event) => {
          event.preventDefault();
          if (!busy && !props.disabled) void submit();
        }}
      >
        <div class="dialog-body stack">
          {props.children}
          {unfinished && (
            <div ref={answer} tabIndex={-1}>
              <Notice tone={TONES[unfinished.outcome]} alert>
                {printable(unfinished.message)}
              </Notice>
            </div>
          )}
          {asked && (
            <Checkbox
              label="Make this change anyway"
              value={asked.isAccepted}
              onChange={(isAccepted) => setLoss({ ...asked, isAccepted })}
            />
          )}
          {props.command !== undefined && (
            <Command line={asked?.isAccepted ? confirmed(props.command) : props.command} />
          )}
        </div>
        <div class="dialog-footer">
          <Button label="Cancel" onClick={close} />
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
