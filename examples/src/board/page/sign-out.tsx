/** The button that signs out. That erases the local copies, so it asks first if changes are not sent yet. */
import { useRef, useState } from "react";
import { drafts, Problem, useWrite } from "./parts.js";
import { signOut } from "./session.js";
import { Change, unsentChanges, type ChangeText } from "./unsent.js";

export function SignOut() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [unsent, setUnsent] = useState<ChangeText[]>([]);
  const { write, isBusy, error } = useWrite();
  const begin = async (): Promise<void> => {
    try {
      // A store that the browser refuses must not prevent the sign-out.
      const stored = await unsentChanges().catch(() => []);
      const changes = [...stored, ...Array.from(drafts, ([id, text]) => ({ id, heading: "Still being typed", text }))];
      setUnsent(changes);
      if (changes.length === 0) return await signOut();
    } catch (error) {
      dialog.current?.showModal();
      throw error;
    }
    dialog.current?.showModal();
  };
  const confirm = unsent.length > 0 ? signOut : begin;
  return (
    <>
      <button className="quiet" aria-disabled={isBusy} onClick={() => write(begin)}>
        Sign out
      </button>
      <dialog ref={dialog} aria-labelledby="sign-out" onClose={() => setUnsent([])}>
        <h2 id="sign-out">Sign out?</h2>
        {unsent.length > 0 && (
          <>
            <p>
              <strong>{unsent.length === 1 ? "One change is" : `${unsent.length} changes are`} not sent yet.</strong>{" "}
              Signing out erases all of this from the device.
            </p>
            {unsent.map((change) => (
              <Change key={change.id} {...change} />
            ))}
          </>
        )}
        <Problem error={error} headline="Signing out has failed." note="It needs a connection. Nothing was erased." />
        <form method="dialog" className="choice">
          <button className="primary">Stay signed in</button>
          <button type="button" className="danger" aria-disabled={isBusy} onClick={() => write(confirm)}>
            {unsent.length > 0 ? "Erase them and sign out" : "Try again"}
          </button>
        </form>
      </dialog>
    </>
  );
}
