/** One key: its value to view and change, when it expires, and what each replica holds. */
import { useState } from "preact/hooks";
import { linkTo } from "../../app/router.js";
import { notice } from "../../app/undo.js";
import { withEffect } from "../../data/api.js";
import { idOf, type KeyName } from "../../data/names.js";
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

/** Its parent gives it another `key` for each name. */
export function KeyView({ name }: { readonly name: KeyName }) {
  // An undo at the foot of the page changes the key, too.
  const now = notice.value?.state === "undone" ? notice.value.atMs : 0;
  const stored = useResource((signal) => readKey(name, signal), [idOf(name)], {
    everyMs: EVERY_MS,
    now,
  });
  const [error, setError] = useState<Error>();
  const [isDeleting, setDeleting] = useState(false);
  // What was shown first stays while the person changes it, also if another client writes the key.
  const [held, setHeld] = useState<StoredKey>();
  const shown = held ?? stored.value;
  // If the read fails, the page's own read says why.
  const look = (): Promise<void> => readKey(name).then(stored.replace, () => {});
  const changed = async (): Promise<void> => {
    // The next change must begin with the result of this one.
    await look();
    setHeld(undefined);
    setError(undefined);
    stored.again();
  };
  const remove = async (key: StoredKey): Promise<void> => {
    setError(undefined);
    setDeleting(true);
    try {
      await deleteKey(key);
      await changed();
    } catch (failure) {
      if (!isOvertaken(failure)) return setError(withEffect(failure));
      setError(new Error("nothing was deleted: the key has changed since it was shown"));
      await look();
    } finally {
      setDeleting(false);
    }
  };
  return (
    <article class="key">
      <header class="head">
        <KeyTitle of={name} />
        {shown !== undefined && shown.siblings.length > 0 && (
          <div class="acts">
            <button type="button" class="btn" disabled={isDeleting} onClick={() => void remove(shown)}>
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
      <Replicas name={name} of={stored} />
      <TracedRead name={name} />
    </article>
  );
}

function Value(props: EditorProps) {
  const { version, siblings, sort } = props.shown;
  const [only, ...others] = siblings;
  if (others.length > 0) return <SeveralVersions of={props.shown} />;
  return (
    <>
      <p class="about dim">
        {only === undefined
          ? `This ${sort === undefined ? "key" : "item"} has no value.`
          : `Saved by ${only.origin.writer ?? "a program without a name"}${version === undefined ? ` on ${only.origin.node}` : ""}, ${clockTime(only.timestamp)}.`}
        {version !== undefined && (
          <span class="version">
            Version <code>{version}</code>
          </span>
        )}
      </p>
      <ValueEditor {...props} key={version ?? only?.dot ?? ""} />
    </>
  );
}

export function SeveralVersions({ of: stored }: { readonly of: StoredKey }) {
  return (
    <p class="news">
      <Icon shape="open" />
      <span>
        <strong>
          This {stored.sort === undefined ? "key" : "item"} has {stored.siblings.length} versions.
        </strong>{" "}
        Decide which is right.
      </span>
      <a href={linkTo("conflicts", stored)}>Compare them</a>
    </p>
  );
}
