/** Asks for the name of a key, and opens it: its value is written there. */
import { keyProblem } from "@kvorum/core/checks";
import { go, link } from "../../app/router.js";
import { typed } from "../../parts/dialog.js";
import { FormDialog, refuse } from "../../parts/form-dialog.js";

export function NewKey({ bucket, close }: { readonly bucket: string; readonly close: () => void }) {
  const open = (form: FormData): void => {
    const name = typed(form, "key");
    refuse(keyProblem(name));
    go(link("data", [bucket, name]));
  };
  return (
    <FormDialog title={`New key in ${bucket}`} action="Write its value" run={open} close={close}>
      <label>
        Key
        <input name="key" required autocomplete="off" />
      </label>
    </FormDialog>
  );
}
