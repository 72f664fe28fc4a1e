/** A dialog over the page. The browser keeps the focus inside, and closes it with Esc. */
import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef } from "preact/hooks";

interface Props {
  readonly title: string;
  readonly close: () => void;
  readonly isWide?: boolean;
  /** Whether Esc asks first, once the user has typed something. */
  readonly guardsText?: boolean;
  /** Makes the content a form. */
  readonly submit?: (form: FormData) => void;
  readonly children: ComponentChildren;
}

export function Dialog({ title, close, isWide = false, guardsText = false, submit, children }: Props) {
  const dialog = useRef<HTMLDialogElement>(null);
  const id = useId();
  useEffect(() => dialog.current?.showModal(), []);
  const hasTyped = useRef(false);
  const noteTyping = (event: Event): void => void (hasTyped.current ||= event instanceof InputEvent);
  const escape = (event: Event): void => {
    if (guardsText && hasTyped.current && !confirm("Discard what you have typed?")) event.preventDefault();
  };
  const submitted = (event: SubmitEvent): void => {
    event.preventDefault();
    submit?.(new FormData(event.currentTarget as HTMLFormElement));
  };
  const content = (
    <>
      <h2 id={id}>{title}</h2>
      {children}
    </>
  );
  return (
    <dialog
      ref={dialog}
      class={isWide ? "wide" : undefined}
      aria-labelledby={id}
      onInput={noteTyping}
      onCancel={escape}
      onClose={close}
    >
      {submit === undefined ? (
        <div class="form">{content}</div>
      ) : (
        <form class="form" onSubmit={submitted}>
          {content}
        </form>
      )}
    </dialog>
  );
}

/** What was typed into a field, without the spaces around it. */
export function typed(form: FormData, name: string): string {
  const entry = form.get(name);
  return typeof entry === "string" ? entry.trim() : "";
}
