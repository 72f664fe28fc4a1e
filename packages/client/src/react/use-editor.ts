/** The hook for `edit`. */
import { ValidationError } from "@kvorum/client";
import { warnOfUnknown } from "../buckets/known-options.js";
import type { Editor, EditorOptions } from "../documents/editor.js";
import { closeGuarded, pageGuard } from "./page-guard.js";
import { placeOf, useStore, type Store } from "./use-store.js";

/** `kv.documents(name)`, or one of its collections, whose keys are sort keys. */
export interface EditorSource<T, K> {
  edit(key: K, options?: EditorOptions): Editor<T>;
}

export interface UseEditorOptions<T> extends Omit<EditorOptions, "onChange"> {
  /** Gets the value that could be neither saved nor kept after an unmount or a change of the key. Without it, the error is an unhandled rejection. */
  readonly onUnsaved?: ((error: Error, value: T) => void) | undefined;
}

/** The editor's properties at this render. Its functions stay the same for as long as the key does, and never reach another key's document. */
export interface EditorState<T> extends Pick<Editor<T>, "value" | "status" | "error" | "stored" | "isKept"> {
  /** Takes a value, or a function of the current one. @throws ValidationError while `status` is `loading`, and after the editor has closed. */
  readonly set: (value: T | ((current: T) => T)) => void;
  /** Saves at once, and resolves when the changes so far are stored. */
  readonly flush: () => Promise<void>;
  /** After the error `outcome-unknown`: saves the changes as new ones, which may count twice. */
  readonly saveAgain: () => void;
  /** Drops the unsaved changes. */
  readonly discard: () => void;
}

/** Edits a document while the component is mounted, and saves what is left when it unmounts. Without `documents` or `key`, it stays loading. */
export function useEditor<T, K>(
  documents: EditorSource<T, K> | null | undefined,
  key: NoInfer<K> | null | undefined,
  options: UseEditorOptions<NoInfer<T>> = {},
): EditorState<T> {
  warnOfUnknown("useEditor()", options, ["delay", "onUnsaved"]);
  const open = (each: EditorOptions): Editor<T> | undefined =>
    key === undefined || key === null ? undefined : documents?.edit(key, each);
  return useStore([...placeOf(documents), key], options, () => editorStore(open));
}

function editorStore<T>(
  open: (options: EditorOptions) => Editor<T> | undefined,
): Store<EditorState<T>, UseEditorOptions<T>> {
  /** Under StrictMode, and when React hides and shows a component, one store has several editors in turn. */
  let current: Editor<T> | undefined;
  const opened = (): Editor<T> => {
    if (current === undefined) throw new ValidationError("bad-parameter", "the editor is still loading");
    return current;
  };
  const loading: EditorState<T> = {
    value: undefined,
    status: "loading",
    error: undefined,
    stored: undefined,
    isKept: true,
    set: (next) => {
      const editor = opened();
      // While it loads, the editor throws, and the function has no value to start from.
      const isChange = typeof next === "function" && editor.status !== "loading";
      editor.set(isChange ? (next as (current: T) => T)(editor.value as T) : (next as T));
    },
    flush: async () => current?.flush(),
    saveAgain: () => current?.saveAgain(),
    discard: () => current?.discard(),
  };
  return {
    loading,
    start(show, options) {
      const guard = pageGuard();
      const onChange = (): void => {
        const { value, status, error, stored, isKept } = opened();
        guard(!isKept);
        show({ ...loading, value, status, error, stored, isKept });
      };
      const editor = (current = open({ delay: options().delay, onChange }));
      if (editor === undefined) return () => {};
      return () =>
        closeGuarded(
          editor,
          guard,
          options().onUnsaved && ((error) => options().onUnsaved?.(error, editor.value as T)),
        );
    },
  };
}
