/** The changes of a bucket that can't be undone. Each is made only after the bucket's name was typed. */
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { go, link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { typed } from "../../parts/dialog.js";
import { FormDialog } from "../../parts/form-dialog.js";
import { count } from "../../parts/text.js";
import { deleteBucket, emptyBucket } from "./actions.js";

interface Props {
  readonly bucket: string;
  readonly close: () => void;
  readonly changed: () => void;
}

export function DeleteBucket(props: Props) {
  const { bucket } = props;
  const destroy = async (): Promise<void> => {
    await deleteBucket(bucket);
    tell({ done: `Deleted the bucket ${bucket}.` });
    go(link("data"));
  };
  return (
    <Confirmed {...props} title={`Delete the bucket ${bucket}`} action="Delete the bucket" destroy={destroy}>
      <p>Its keys, their earlier values and its settings are deleted. This can't be undone.</p>
    </Confirmed>
  );
}

export function EmptyBucket(props: Props) {
  const { bucket } = props;
  const [deleted, setDeleted] = useState<number>();
  const destroy = async (): Promise<void> =>
    tell({ done: `Deleted ${count(await emptyBucket(bucket, setDeleted), "key")} of ${bucket}.` });
  return (
    <Confirmed {...props} title={`Delete all keys of ${bucket}`} action="Delete all keys" destroy={destroy}>
      <p>This can't be undone. Keys that are written in the meantime are kept.</p>
      {deleted !== undefined && <p role="status">{count(deleted, "key")} deleted</p>}
    </Confirmed>
  );
}

interface ConfirmedProps extends Props {
  readonly title: string;
  readonly action: string;
  readonly isDisabled?: boolean;
  readonly destroy: () => Promise<void>;
  readonly children: ComponentChildren;
}

export function Confirmed(props: ConfirmedProps) {
  const { bucket, title, action, isDisabled = false, destroy, changed, close, children } = props;
  const run = async (form: FormData): Promise<void> => {
    if (typed(form, "name") !== bucket) throw new Error(`type ${bucket} to continue`);
    // Work that fails half way has changed the bucket, too.
    await destroy().finally(changed);
  };
  return (
    <FormDialog title={title} action={action} isDanger isDisabled={isDisabled} run={run} close={close}>
      {children}
      <label>
        Type the bucket's name
        <input name="name" autocomplete="off" required />
      </label>
    </FormDialog>
  );
}
