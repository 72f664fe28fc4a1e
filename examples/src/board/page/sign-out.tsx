/** The button that signs out. That erases the local copy, so it asks first if changes are not sent yet. */
import { useRef, useState } from "react";
import { Problem, useWrite } from "./parts.js";
import { kv, signOut } from "./session.js";

export function SignOut() {
  const dialog = useRef<HTMLDialogElement>(null);
  const [unsent, setUnsent] = useState(0);
  const { write, isBusy, error } = useWrite();
  const begin = async (): Promise<void> => {
    try {
      // A store that the browser refuses must not prevent the sign-out.
      const count = await kv.offline.unsaved().catch(() => 0);
      setUnsent(count);
      if (count === 0) return await signOut();
    } catch (error) {
      dialog.current?.showModal();
      throw error;
    }
    dialog.current?.showModal();
  };
  return (
    <>
      <button className="quiet" disabled={isBusy} onClick={() => write(begin)}>
        Sign out
      </button>
      <dialog ref={dialog} aria-labelledby="sign-out">
        <h2 id="sign-out">Sign out?</h2>
        {unsent > 0 && (
          <p>
            <strong>
              Your changes to {unsent === 1 ? "1 issue or project" : `${unsent} issues or projects`} are not sent yet.
            </strong>{" "}
            Signing out erases them from this device. Unsent notes stay here until you sign in again.
          </p>
        )}
        <Problem error={error} headline="You are still signed in." note="Signing out needs a connection." />
        <form method="dialog" className="choice">
          <button className="primary">Stay signed in</button>
          <button type="button" className="danger" disabled={isBusy} onClick={() => write(unsent ? signOut : begin)}>
            {unsent > 0 ? "Erase them and sign out" : "Try again"}
          </button>
        </form>
      </dialog>
    </>
  );
}
