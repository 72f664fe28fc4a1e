/** Deletes a bucket with its keys and settings, after its name was typed. */
import { useState } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { Dialog, typed } from "../../parts/dialog.js";
import { Trouble } from "../../parts/states.js";
import { deleteBucket } from "./actions.js";

interface Props {
  readonly bucket: string;
  readonly close: () => void;
  readonly changed: () => void;
}

export function DeleteBucket({ bucket, close, changed }: Props) {
  const [isSent, setSent] = useState(false);
  const [error, setError] = useState<Error>();
  const submit = async (form: FormData): Promise<void> => {
    if (typed(form, "name") !== bucket) return setError(new Error(`type ${bucket} to delete it`));
    setSent(true);
    setError(undefined);
    try {
      await deleteBucket(bucket);
      tell({ done: `Deleted the bucket ${bucket}.` });
      changed();
      close();
      go(link("data", []));
    } catch (failure) {
      setError(failure as Error);
      setSent(false);
    }
  };
  return (
    <Dialog title={`Delete the bucket ${bucket}`} close={close} submit={(form) => void submit(form)}>
      <p>Its keys, their earlier values and its settings are deleted. This can't be undone.</p>
      <label>
        Type the bucket's name
        <input name="name" autocomplete="off" required />
      </label>
      {error !== undefined && <Trouble error={error} />}
      <div class="acts">
        <button type="button" class="btn" onClick={close}>
          Cancel
        </button>
        <button type="submit" class="btn danger" disabled={isSent}>
          Delete the bucket
        </button>
      </div>
    </Dialog>
  );
}
