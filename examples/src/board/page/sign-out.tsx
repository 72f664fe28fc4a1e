/** The button that signs out. That erases the local copies, so it asks first if changes are not sent yet. */
import { useRef, useState } from "react";
import { allNotebooks } from "./notebook.js";
import { Problem, useWrite } from "./parts.js";
import { kv, signOut } from "./session.js";
import { unsentChanges, type UnsentChange } from "./unsent.js";

async function erase(): Promise<void> {
  const notebooks = await allNotebooks();
  await Promise.all([kv.offline.erase(), ...notebooks.map((notebook) => notebook.erase())]);
}

export function SignOut() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [unsent, setUnsent] = useState<UnsentChange[]>([]);
  const { write, isBusy, error } = useWrite();
  const begin = async (): Promise<void> => {
    try {
      // A store that the browser refuses must not prevent the sign-out.
      const changes = await unsentChanges().catch(() => []);
      setUnsent(changes);
      if (changes.length === 0) return await signOut(erase);
    } catch (error) {
      dialog.current?.showModal();
      throw error;
    }
    dialog.current?.showModal();
  };
  const confirm = unsent.length > 0 ? () => signOut(erase) : begin;
  return (
    <>
      <button className="quiet" disabled={isBusy} onClick={() => write(begin)}>
        Sign out
      </button>
      <dialog ref={dialog} aria-labelledby="sign-out">
        <h2 id="sign-out">Sign out?</h2>
        {unsent.length > 0 && (
          <>
            <p>
              <strong>These changes are not sent yet.</strong> Signing out erases them from this device.
            </p>
            {unsent.map(({ id, kind, text }) => (
              <p key={id} className="change">
                {kind}: {text}
              </p>
            ))}
          </>
        )}
        <Problem error={error} headline="Signing out has failed." note="It needs a connection. Nothing was erased." />
        <form method="dialog" className="choice">
          <button className="primary">Stay signed in</button>
          <button type="button" className="danger" disabled={isBusy} onClick={() => write(confirm)}>
            {unsent.length > 0 ? "Erase them and sign out" : "Try again"}
          </button>
        </form>
      </dialog>
    </>
  );
}
