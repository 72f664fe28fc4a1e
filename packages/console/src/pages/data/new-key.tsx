/** Asks for the name of a key or an item, and opens it: its value is written there. */
import { keyProblem, sortProblem } from "@kvorum/core/checks";
import { go, linkTo } from "../../app/router.js";
import { typed } from "../../parts/dialog.js";
import { FormDialog, refuse } from "../../parts/form-dialog.js";

let isAskedFor = false;

/** Whether the editor that opens now is the one that the dialog has led to. It answers yes only once. */
export function isNewKey(): boolean {
  const answer = isAskedFor;
  isAskedFor = false;
  return answer;
}

interface Props {
  readonly bucket: string;
  readonly isOrdered: boolean;
  /** The key that gets a further item. */
  readonly of?: string;
  readonly close: () => void;
}

export function NewKey({ bucket, isOrdered, of, close }: Props) {
  const open = (form: FormData): void => {
    const key = of ?? typed(form, "key");
    const sort = isOrdered ? typed(form, "sort") : undefined;
    refuse(keyProblem(key, isOrdered) ?? sortProblem(sort ?? ""));
    isAskedFor = true;
    go(linkTo("data", { bucket, key, sort }));
  };
  const title = `New ${isOrdered ? "item" : "key"} in ${bucket}${of === undefined ? "" : `/${of}`}`;
  return (
    <FormDialog title={title} action="Write its value" run={open} close={close}>
      {of === undefined && (
        <label>
          Key
          <input name="key" required autocomplete="off" />
        </label>
      )}
      {isOrdered && (
        <label>
          Sort key. Items are ordered by it as text, so 10 comes before 9
          <input name="sort" autocomplete="off" />
        </label>
      )}
    </FormDialog>
  );
}
