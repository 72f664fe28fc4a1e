/** One key: its value to view and change, when it expires, and what each replica holds. */
import { useState } from "preact/hooks";
import { link } from "../../app/router.js";
import { notice } from "../../app/undo.js";
import { useResource } from "../../data/resource.js";
import { Icon } from "../../parts/icon.js";
import { KeyTitle } from "../../parts/key-name.js";
import { Loaded, Trouble } from "../../parts/states.js";
import { clockTime } from "../../parts/time.js";
import { deleteKey, readKey } from "./actions.js";
import { Overwritten } from "./overwritten.js";
import { isOvertaken } from "./register-writes.js";
import { Replicas } from "./replicas.js";
import { TracedRead } from "./traced-read.js";
import type { StoredKey } from "./types.js";
import { ValueEditor, type EditorProps } from "./value-editor.js";

const EVERY_MS = 5_000;

export function KeyView({ bucket, name }: { readonly bucket: string; readonly name: string }) {
  // An undo at the foot of the page changes the key, too.
  const now = notice.value?.state === "undone" ? notice.value.atMs : 0;
  const stored = useResource((signal) => readKey({ bucket, key: name }, signal), [bucket, name], {
    everyMs: EVERY_MS,
    now,
  });
  const [error, setError] = useState<Error>();
  // What was shown first stays while the person changes it, also if another client writes the key.
  const [held, setHeld] = useState<StoredKey>();
  const shown = held?.bucket === bucket && held.key === name ? held : stored.value;
  // If the read fails, the page's own read says why.
  const look = (): Promise<void> => readKey({ bucket, key: name }).then(stored.replace, () => {});
  const changed = async (): Promise<void> => {
    // The next change must begin with the result of this one.
    await look();
    setHeld(undefined);
    stored.again();
  };
  const remove = async (key: StoredKey): Promise<void> => {
    setError(undefined);
    try {
      await deleteKey(key);
      await changed();
    } catch (failure) {
      if (!isOvertaken(failure)) return setError(failure as Error);
      setError(new Error("nothing was deleted: the key has changed since it was shown"));
      await look();
    }
  };
  return (
    <article class="key">
      <header class="head">
        <KeyTitle bucket={bucket} name={name} />
        {shown !== undefined && shown.siblings.length > 0 && (
          <div class="acts">
            <button type="button" class="btn" onClick={() => void remove(shown)}>
              Delete
            </button>
          </div>
        )}
      </header>
      {error !== undefined && <Trouble error={error} />}
      <Loaded of={stored} what="the value">
        {(newest) => (
          <Value shown={shown ?? newest} newest={newest} hold={() => setHeld(shown)} look={look} changed={changed} />
        )}
      </Loaded>
      {shown !== undefined && <Overwritten shown={shown} changed={changed} />}
      <Replicas bucket={bucket} name={name} versions={stored.value?.siblings.map(({ dot }) => dot).join() ?? ""} />
      <TracedRead bucket={bucket} name={name} />
    </article>
  );
}

function Value(props: EditorProps) {
  const { bucket, key, version, siblings } = props.shown;
  const [only, ...others] = siblings;
  if (others.length > 0) {
    return (
      <p class="news">
        <Icon shape="open" />
        <span>
          <strong>This key has {siblings.length} versions.</strong> Decide which is right.
        </span>
        <a href={link("conflicts", [bucket, key])}>Compare them</a>
      </p>
    );
  }
  return (
    <>
      <p class="about dim">
        {only === undefined
          ? "This key has no value."
          : `Saved by ${only.origin.writer ?? "a program without a name"}${version === undefined ? ` on ${only.origin.node}` : ""}, ${clockTime(only.timestamp)}.`}
        {version !== undefined && (
          <span class="version">
            Version <code>{version}</code>
          </span>
        )}
      </p>
      <ValueEditor {...props} key={`${bucket}/${key} ${version ?? only?.dot ?? ""}`} />
    </>
  );
}
