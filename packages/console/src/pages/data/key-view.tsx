/** One key: its value to view and change, when it expires, and what each replica holds. */
import { useRef, useState } from "preact/hooks";
import { notice } from "../../app/undo.js";
import { withEffect } from "../../data/api.js";
import { idOf, type KeyName } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { KeyTitle } from "../../parts/key-name.js";
import { Loaded, Trouble } from "../../parts/states.js";
import { clockTime } from "../../parts/time.js";
import { deleteKey, readMerged } from "./actions.js";
import { Overwritten } from "./overwritten.js";
import { isOvertaken } from "./register-writes.js";
import { Replicas } from "./replicas.js";
import { SeveralVersions, versionRead } from "./several-versions.js";
import { TracedRead } from "./traced-read.js";
import type { StoredKey } from "./types.js";
import { valueDrafts, type Changes, type ValueDraft } from "./value-draft.js";
import { ValueEditor, type EditorProps } from "./value-editor.js";

const EVERY_MS = 5_000;
/** The node merges several versions each time, so large ones are loaded less often. */
const MERGED_BYTES_PER_REST = 250_000;

/** Its parent gives it another `key` for each name. */
export function KeyView({ name }: { readonly name: KeyName }) {
  const bytes = useRef(0);
  // An undo at the foot of the page changes the key, too.
  const now = notice.value?.state === "undone" ? notice.value.atMs : 0;
  const stored = useResource((signal) => readMerged(name, signal), [idOf(name)], {
    everyMs: EVERY_MS * (1 + Math.floor(bytes.current / MERGED_BYTES_PER_REST)),
    now,
  });
  bytes.current = stored.value?.reading ? stored.value.siblings.reduce((sum, { value }) => sum + value.length, 0) : 0;
  const [error, setError] = useState<Error>();
  const [isDeleting, setDeleting] = useState(false);
  // What was shown first stays while the person changes it, also if another client writes the key.
  const [held, setHeld] = useState<StoredKey>();
  const draft = valueDrafts.all.value.get(idOf(name));
  const shown = draft?.shown ?? held ?? stored.value;
  const [isSaved, setSaved] = useState(false);
  /** Counts the changes that have ended. The editor starts afresh after each. */
  const [round, setRound] = useState(0);
  const edit = (of: ValueDraft, changes: Changes): void => {
    const { shown: _, ...entered } = { ...of, ...changes };
    const isChanged = Object.values(entered).some((each) => each !== undefined);
    valueDrafts.set(idOf(name), isChanged ? { ...of, ...changes } : undefined);
    setHeld(of.shown);
    setSaved(false);
  };
  // If the read fails, the page's own read says why.
  const look = (written?: StoredKey): Promise<void> =>
    readMerged(name).then(stored.replace, () => written && stored.replace(written));
  const changed = async (written?: StoredKey): Promise<void> => {
    // The next change must begin with the result of this one.
    await look(written);
    valueDrafts.set(idOf(name), undefined);
    setHeld(undefined);
    setSaved(written !== undefined);
    setRound((before) => before + 1);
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
        {(newest) => {
          const edited = draft ?? { shown: held ?? newest };
          return (
            <Value
              key={round}
              draft={edited}
              newest={newest}
              isSaved={isSaved}
              edit={(changes) => edit(edited, changes)}
              look={look}
              changed={changed}
            />
          );
        }}
      </Loaded>
      {shown !== undefined && <Overwritten shown={shown} changed={changed} />}
      <Replicas name={name} of={stored} />
      <TracedRead name={name} />
    </article>
  );
}

function Value(props: EditorProps) {
  const { version, siblings, sort } = props.draft.shown;
  const only = versionRead(props.draft.shown);
  const several = siblings.length > 1 && props.newest.siblings.length > 1 && (
    <SeveralVersions of={props.newest} ruled={props.look} />
  );
  if (several && only === undefined) return several;
  // A merge can change while its newest version stays.
  const edition = siblings.length > 1 ? `${only?.dot} ${only?.value}` : only?.dot;
  return (
    <>
      {several}
      <p class="about dim">
        {only === undefined
          ? `This ${sort === undefined ? "key" : "item"} has no value.`
          : `${siblings.length > 1 ? "Last saved" : "Saved"} by ${only.origin.writer ?? "an unnamed client"}${version === undefined ? ` on ${only.origin.node}` : ""}${only.origin.site ? ` at ${only.origin.site}` : ""}, ${clockTime(only.timestamp)}.`}
        {version !== undefined && (
          <span class="version">
            Version <code>{version}</code>
          </span>
        )}
      </p>
      <ValueEditor {...props} key={version ?? edition ?? ""} />
    </>
  );
}
