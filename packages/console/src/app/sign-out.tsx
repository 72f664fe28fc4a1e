/** Names the token, and signs out. That erases the token's drafts, so it asks first if text was typed into one. */
import { useState } from "preact/hooks";
import { keysWithTypedText } from "../data/draft-store.js";
import { signOut, token, tokenName } from "../data/token.js";
import { FormDialog } from "../parts/form-dialog.js";

export function SignOut() {
  const [unsaved, setUnsaved] = useState<readonly string[]>([]);
  const ask = (): void => {
    const keys = keysWithTypedText();
    if (keys.length === 0) signOut();
    else setUnsaved(keys);
  };
  if (token === "") return null;
  return (
    <>
      <span class="signed-in">
        <span class="cut" title="The name of your token">
          {tokenName}
        </span>
        <button type="button" class="link" onClick={ask}>
          Sign out
        </button>
      </span>
      {unsaved.length > 0 && (
        <FormDialog
          title="Erase your drafts?"
          action="Erase them and sign out"
          isDanger
          run={signOut}
          close={() => setUnsaved([])}
        >
          <p>Signing out erases what you have typed for these keys and have not saved:</p>
          <ul class="unsaved mono">
            {unsaved.map((id) => (
              <li key={id}>{id}</li>
            ))}
          </ul>
        </FormDialog>
      )}
    </>
  );
}
