/** A button that opens a dialog, and has the focus again when that closes. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";

interface Props {
  readonly label: string;
  readonly children: (close: () => void) => ComponentChildren;
}

export function DialogButton({ label, children }: Props) {
  const [isOpen, setOpen] = useState<boolean>();
  const button = useRef<HTMLButtonElement>(null);
  useLayoutEffect(() => {
    if (isOpen === false) button.current?.focus();
    if (isOpen === undefined) return;
    // The dialog's work may remove the button. The page's first field then inherits the focus.
    const page = button.current?.closest("article");
    return () =>
      queueMicrotask(() => {
        if (document.activeElement === document.body) page?.querySelector<HTMLElement>("select, input")?.focus();
      });
  }, [isOpen]);
  return (
    <>
      <button ref={button} type="button" class="btn" onClick={() => setOpen(true)}>
        {label}
      </button>
      {isOpen === true && children(() => setOpen(false))}
    </>
  );
}
