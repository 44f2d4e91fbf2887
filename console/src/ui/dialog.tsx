// A modal dialog. It is open for as long as it is rendered.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { Icon } from "./icon";

export interface DialogProps {
  title: string;
  wide?: boolean;
  /** Keeps the dialog open, so that the outcome of its request is seen. */
  busy?: boolean;
  onClose: () => void;
  children?: ComponentChildren;
}

export function Dialog({ title, wide, busy, onClose, children }: DialogProps) {
  const dialog = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const element = dialog.current;
    element?.showModal();
    element?.querySelector<HTMLElement>(":is(input, textarea, select):not([readonly], :disabled)")?.focus();
    // Closing returns the focus to the control that opened the dialog.
    return () => element?.close();
  }, []);
  const closed = () => {
    if (busy) dialog.current?.showModal();
    else if (dialog.current) onClose();
  };
  return (
    <dialog ref={dialog} class={wide ? "card large" : "card"} aria-label={title} onClose={closed}>
      <header>
        <h2>{title}</h2>
        <button type="button" class="quiet" aria-label="Close" aria-disabled={busy} onClick={() => busy || onClose()}>
          <Icon name="close" />
        </button>
      </header>
      {children}
    </dialog>
  );
}
