/** A dialog that asks for something and then does it. It stays open, with the reason, if that fails. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { Dialog } from "./dialog.js";
import { Trouble } from "./states.js";

interface Props {
  readonly title: string;
  /** The words on the button; without them there is nothing to do here but to read. */
  readonly action: string | undefined;
  readonly isDanger?: boolean;
  readonly isWide?: boolean;
  readonly isDisabled?: boolean;
  /** The dialog closes when this has ended without an error. */
  readonly run: (form: FormData) => Promise<void> | void;
  readonly close: () => void;
  readonly children: ComponentChildren;
}

export function FormDialog(props: Props) {
  const { title, action, isDanger = false, isWide = false, isDisabled = false, run, close, children } = props;
  const [isRunning, setRunning] = useState(false);
  const [error, setError] = useState<Error>();
  const submit = async (form: FormData): Promise<void> => {
    if (action === undefined) return;
    setRunning(true);
    setError(undefined);
    try {
      await run(form);
      close();
    } catch (failure) {
      setError(failure as Error);
      setRunning(false);
    }
  };
  return (
    <Dialog title={title} close={close} isWide={isWide} guardsText={!isDanger} submit={(form) => void submit(form)}>
      {children}
      <div class="acts">
        {error !== undefined && <Trouble error={error} />}
        <button type="button" class="btn" onClick={close}>
          {action === undefined ? "Close" : "Cancel"}
        </button>
        {action !== undefined && (
          <button type="submit" class={isDanger ? "btn danger" : "btn main"} disabled={isRunning || isDisabled}>
            {action}
          </button>
        )}
      </div>
    </Dialog>
  );
}

/** Ends a dialog's work with this reason, if there is one. */
export function refuse(problem: string | undefined): void {
  if (problem !== undefined) throw new Error(problem);
}
