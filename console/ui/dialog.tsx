/** Modal dialogs on the browser's own element, which traps the focus and closes on Escape. */
import type { ComponentChildren, JSX } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { inConsoleTerms } from "../lib/advice.ts";
import { refreshAll } from "../lib/resource.ts";
import { Store, useStore } from "../lib/store.ts";
import { Failure, failureText } from "./failure.tsx";
import { type FormValues, Input, valuesOf } from "./fields.tsx";
import { Icon } from "./icon.tsx";
import type { Parent } from "./layout.tsx";

const TOAST_MS = 5000;

const opened = new Store<ComponentChildren>(null);
const toast = new Store("");
/** A result that the user must not miss. It stays until it is dismissed. */
const lastingToast = new Store("");
let toastTimer = 0;

export const openDialog = (dialog: JSX.Element): void => opened.set(dialog);
export const closeDialog = (): void => opened.set(null);

// A dialog belongs to the page that opened it.
addEventListener("popstate", closeDialog);

function showToast(text: string): void {
  toast.set(text);
  clearTimeout(toastTimer);
  toastTimer = setTimeout(() => toast.set(""), TOAST_MS);
}

export function Overlays(): JSX.Element {
  const lasting = useStore(lastingToast);
  return (
    <>
      {useStore(opened)}
      <div class="toasts" role="status">
        {lasting !== "" && (
          <div class="toast row">
            <span class="grow">{lasting}</span>
            <button type="button" onClick={() => lastingToast.set("")}>
              Dismiss
            </button>
          </div>
        )}
        <div class="toast">{useStore(toast)}</div>
      </div>
    </>
  );
}

interface DialogProps extends Parent {
  readonly title: string;
  readonly isDrawer?: boolean;
  readonly onClose?: () => void;
}

export function Dialog({ title, isDrawer, onClose = closeDialog, children }: DialogProps): JSX.Element {
  const element = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const dialog = element.current!;
    const opener = document.activeElement as HTMLElement | null;
    dialog.showModal();
    dialog.querySelector<HTMLElement>("input, select, textarea")?.focus();
    return () => {
      dialog.close();
      opener?.focus();
    };
  }, []);
  return (
    <dialog ref={element} class={isDrawer ? "drawer" : undefined} aria-label={title} onCancel={onClose}>
      <div class="stack">
        <header class="row">
          <h2 class="grow">{title}</h2>
          <button type="button" class="quiet" aria-label="Close" onClick={onClose}>
            <Icon name="close" />
          </button>
        </header>
        {children}
      </div>
    </dialog>
  );
}

/** The message that confirms a change. A `caveat` says that it is not all that was asked for, and stays on the screen. */
export type Outcome = string | { readonly caveat: string };

interface FormDialogProps extends Parent {
  readonly title: string;
  readonly action: string;
  readonly isDestructive?: boolean;
  /** Null keeps the dialog open. */
  readonly submit: (values: FormValues) => Promise<Outcome | null>;
  readonly canSubmit?: boolean;
  readonly onInput?: (values: FormValues) => void;
}

/** A failure is shown in the dialog, which keeps what was typed. Closing it takes nothing back, and hides no result. */
export function FormDialog(props: FormDialogProps): JSX.Element {
  const { title, action, isDestructive, submit, canSubmit = true, onInput, children } = props;
  const [isBusy, setBusy] = useState(false);
  const [failure, setFailure] = useState<Error | null>(null);
  const run = async (form: HTMLFormElement): Promise<void> => {
    setBusy(true);
    setFailure(null);
    // An import or a replay is many requests of this page, so leaving it would stop the change halfway.
    const warn = (event: Event): void => event.preventDefault();
    addEventListener("beforeunload", warn);
    try {
      const outcome = await submit(valuesOf(form));
      if (outcome === null) return;
      if (typeof outcome !== "string") lastingToast.set(inConsoleTerms(outcome.caveat));
      else if (form.isConnected) showToast(outcome);
      else lastingToast.set(outcome);
      if (form.isConnected) closeDialog();
      refreshAll();
    } catch (error) {
      if (form.isConnected) setFailure(error as Error);
      else lastingToast.set(`${title.replace(/\?$/, "")}: ${failureText(error as Error)}`);
      // A part of the change may have been made.
      refreshAll();
    } finally {
      removeEventListener("beforeunload", warn);
      setBusy(false);
    }
  };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    void run(event.currentTarget as HTMLFormElement);
  };
  // The browser stops such a submit itself, and the failure of the earlier one would pass for the reason.
  const onInvalid = (): void => setFailure(null);
  return (
    <Dialog title={title}>
      <form
        class="stack"
        onSubmit={onSubmit}
        onInvalidCapture={onInvalid}
        onInput={(event) => onInput?.(valuesOf(event.currentTarget))}
      >
        {children}
        {failure !== null && <Failure error={failure} />}
        <div class="row end">
          <button type="button" onClick={closeDialog}>
            Cancel
          </button>
          <button type="submit" class={isDestructive ? "primary bad" : "primary"} disabled={isBusy || !canSubmit}>
            {action}
          </button>
        </div>
      </form>
    </Dialog>
  );
}

interface ConfirmProps extends Parent {
  /** Such as "the setting's", where the dialog speaks of several things. */
  readonly whose?: string;
  readonly action: string;
  /** What the user has to type first, for a change that loses data. */
  readonly name?: string;
  readonly submit: (values: FormValues) => Promise<Outcome>;
  /** Below the question. */
  readonly more?: ComponentChildren;
}

export function Confirm({ action, name, whose = "its", submit, more, children }: ConfirmProps): JSX.Element {
  const [typed, setTyped] = useState<string | undefined>();
  return (
    <FormDialog
      title={`${action}?`}
      action={action}
      isDestructive
      submit={submit}
      canSubmit={typed === name}
      onInput={(values) => setTyped(values.name)}
    >
      <p>{children}</p>
      {name !== undefined && <Input label={`Type ${whose} name to confirm`} name="name" placeholder={name} />}
      {more}
    </FormDialog>
  );
}
