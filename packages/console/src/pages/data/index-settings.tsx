/** Adds an index to a bucket, or removes one. */
import type { IndexSetting } from "@kvorum/core";
import { indexSettingsProblem } from "@kvorum/core/checks";
import { go, link } from "../../app/router.js";
import { tell } from "../../app/undo.js";
import { typed } from "../../parts/dialog.js";
import { FormDialog, refuse } from "../../parts/form-dialog.js";
import { changeBucket, readConfig } from "./actions.js";
import { DialogButton } from "./dialog-button.js";
import type { BucketConfig } from "./types.js";

interface Props {
  readonly label: string;
  readonly bucket: string;
  readonly config: BucketConfig;
  /** What the fields have at first. */
  readonly suggested?: IndexSetting;
  readonly changed: () => void;
}

export function NewIndex({ label, bucket, config, suggested = {}, changed }: Props) {
  const create = async (form: FormData): Promise<void> => {
    const paths = pointersIn(typed(form, "paths"));
    const words = pointersIn(typed(form, "words"));
    if (paths.length + words.length === 0) throw new Error("give a field to sort by, or a text to search in");
    const name = typed(form, "name") || nameFor(paths, words);
    const index = {
      ...(paths.length > 0 && { paths }),
      ...(words.length > 0 && { words }),
      ...(form.has("local") && { local: true }),
      ...(form.has("unique") && { unique: true }),
    };
    refuse(indexSettingsProblem({ [name]: index }));
    // The change would replace an index of this name, which applications may be using.
    if (Object.hasOwn((await readConfig(bucket)).indexes ?? {}, name))
      throw new Error(`the bucket already has an index ${name}. Choose another name`);
    await changeBucket(bucket, { indexes: { [name]: index } });
    tell({ done: `Created the index ${name} of ${bucket}.` });
    changed();
  };
  return (
    <DialogButton label={label}>
      {(close) => (
        <FormDialog title={`New index of ${bucket}`} action="Create the index" run={create} close={close}>
          <label>
            Fields to sort by, one on each line, such as customer.city or /tags/*
            <textarea name="paths" rows={3} spellcheck={false} defaultValue={suggested.paths?.join("\n") ?? ""} />
          </label>
          <label>
            Texts to search for words, one field on each line; optional
            <textarea name="words" rows={2} spellcheck={false} defaultValue={suggested.words?.join("\n") ?? ""} />
          </label>
          <label>
            Name; leave empty to name it after its fields
            <input name="name" maxLength={64} autocomplete="off" autocapitalize="off" />
          </label>
          {config.ordered === true && (
            <label class="check">
              <input type="checkbox" name="local" defaultChecked={suggested.local === true} />
              Local: each key has an index of its own items
            </label>
          )}
          {config.consistency === "consistent" && (
            <label class="check">
              <input type="checkbox" name="unique" />
              Unique: refuse a write that repeats the values. Writes of new values wait until the index is built
            </label>
          )}
          <p class="dim">The members build it in the background, and queries use it once it is ready.</p>
        </FormDialog>
      )}
    </DialogButton>
  );
}

export function RemoveIndex({
  bucket,
  index,
  changed,
}: Pick<Props, "bucket" | "changed"> & { readonly index: string }) {
  const remove = async (): Promise<void> => {
    await changeBucket(bucket, { indexes: { [index]: null } });
    tell({ done: `Removed the index ${index} of ${bucket}.` });
    changed();
    go(link("data", [bucket]));
  };
  return (
    <DialogButton label="Remove this index…">
      {(close) => (
        <FormDialog title={`Remove the index ${index}`} action="Remove the index" isDanger run={remove} close={close}>
          <p>
            The documents stay. Queries that need this index fail from now on, and an application that declares it adds
            it again.
          </p>
        </FormDialog>
      )}
    </DialogButton>
  );
}

/** As in a query, a path has dots, or is a JSON Pointer. */
function pointersIn(lines: string): string[] {
  const pointerOf = (path: string): string =>
    path.startsWith("/") ? path : `/${path.replaceAll("~", "~0").replaceAll("/", "~1").replaceAll(".", "/")}`;
  return lines
    .split("\n")
    .map((line) => line.trim())
    .filter(Boolean)
    .map(pointerOf);
}

/** `byStatusCreated`. */
function nameFor(paths: readonly string[], words: readonly string[]): string {
  const parts = [...paths.join("/").split(/[^A-Za-z0-9]+/), words.length === 0 ? "" : "word"];
  return `by${parts.map((part) => part.charAt(0).toUpperCase() + part.slice(1)).join("")}`.slice(0, 64);
}
