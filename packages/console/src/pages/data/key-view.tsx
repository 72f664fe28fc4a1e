/** One key: its value to view and change, when it expires, and what each replica holds. */
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { notice } from "../../app/undo.js";
import { hasCode, withEffect } from "../../data/api.js";
import { idOf, type KeyName } from "../../data/names.js";
import { useResource } from "../../data/resource.js";
import { KeyTitle } from "../../parts/key-name.js";
import { Loaded, Trouble } from "../../parts/states.js";
import { clockTime } from "../../parts/time.js";
import { OtherDrafts } from "../conflicts/other-drafts.js";
import { deleteKey, readMerged } from "./actions.js";
import { Overwritten } from "./overwritten.js";
import { isOvertaken } from "./register-writes.js";
import { Replicas } from "./replicas.js";
import { SeveralVersions, versionRead } from "./several-versions.js";
import { TracedRead } from "./traced-read.js";
import type { StoredKey } from "./types.js";
import { valueDrafts, type ValueDraft } from "./value-draft.js";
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
  /** Counts the deletes and restores. */
  const [ended, setEnded] = useState(0);
  const [isDeleting, setDeleting] = useState(false);
  const id = idOf(name);
  const draft = valueDrafts.all.value.get(id);
  const shown = draft?.shown ?? stored.value;
  const article = useRef<HTMLElement>(null);
  // A delete or a restore removes the button that has the focus.
  useLayoutEffect(() => {
    if (ended > 0 && document.activeElement === document.body) article.current?.focus({ preventScroll: true });
  }, [ended]);
  const show = (read: StoredKey): void => {
    stored.replace(read);
    // This also ends a read that began before the change.
    stored.again();
  };
  // If the read fails, the page's own read says why.
  const look = (): Promise<void> => readMerged(name).then(show, stored.again);
  const changed = async (): Promise<void> => {
    await look();
    setEnded((before) => before + 1);
  };
  /** `read`: gives the versions to delete. A draft stays, and the editor asks what to do with it. */
  const remove = async (read: () => StoredKey | Promise<StoredKey>): Promise<void> => {
    if (isDeleting) return;
    setError(undefined);
    setDeleting(true);
    try {
      await deleteKey(await read());
    } catch (failure) {
      if (!hasCode(failure, "not-found")) setError(failure as Error);
    }
    await changed();
    setDeleting(false);
  };
  return (
    <article class="key" ref={article} tabIndex={-1}>
      <header class="head">
        <KeyTitle of={name} />
        {shown !== undefined && stored.value !== undefined && stored.value.siblings.length > 0 && (
          <div class="acts">
            <button
              type="button"
              class="btn"
              aria-disabled={isDeleting}
              onClick={({ detail }) => void (detail < 2 && remove(() => shown))}
            >
              Delete
            </button>
          </div>
        )}
      </header>
      {error !== undefined && !isOvertaken(error) && <Trouble error={withEffect(error)} />}
      {isOvertaken(error) && stored.value?.siblings.length !== 0 && (
        <p class="news" role="alert">
          <span>
            <strong>{hasCode(error, "raced") ? "The key still has a value." : "Nothing was deleted."}</strong> The key
            was written after it was shown.
          </span>
          <button
            type="button"
            class="link"
            onClick={({ detail }) => void (detail < 2 && remove(() => readMerged(name)))}
          >
            Delete the newer value too
          </button>
        </p>
      )}
      <Loaded of={stored} what="the value">
        {(newest) => <Value draft={draft} newest={newest} look={look} show={show} ended={() => setError(undefined)} />}
      </Loaded>
      {stored.value !== undefined && <Overwritten shown={stored.value} changed={changed} />}
      <Replicas name={name} of={stored} />
      <TracedRead name={name} />
    </article>
  );
}

function Value({ draft, ...props }: Omit<EditorProps, "draft" | "hold"> & { readonly draft: ValueDraft | undefined }) {
  // A chosen file is no part of a draft, but it too replaces only the read that was shown when it was chosen.
  const [held, hold] = useState<StoredKey>();
  const edited = draft ?? { shown: held ?? props.newest };
  const { version, siblings, sort } = edited.shown;
  const only = versionRead(edited.shown);
  const several = siblings.length > 1 && props.newest.siblings.length > 1 && (
    <SeveralVersions of={props.newest} ruled={props.look} />
  );
  if (several && only === undefined && draft === undefined)
    return (
      <>
        {several}
        <OtherDrafts store={valueDrafts} id={idOf(props.newest)} />
      </>
    );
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
      <ValueEditor {...props} draft={edited} hold={hold} />
    </>
  );
}
