/** The React hook for a document's editor, `documents.edit(key)`. */
import { ValidationError } from "@kvorum/client";
import { refuseUnknown } from "../options/known-options.js";
import type { Editor, EditorOptions } from "../editing/editor.js";
import { closeUnmounted } from "./unmount.js";
import { placeOf, useStore, type Store } from "./use-store.js";

/**
 * What `useEditor` can edit: the result of `kv.documents(name)`, or a `collection(key)` of that, which has the
 * documents under one key. For a collection, the `key` of `edit` is the sort key of one of those documents.
 */
export interface EditorSource<T, K> {
  edit(key: K, options?: EditorOptions): Editor<T>;
}

export interface UseEditorOptions<T> extends Omit<EditorOptions, "onChange"> {
  /**
   * Called if unsaved changes are lost: the editor has closed, after an unmount or a change of the key, and its value
   * is stored neither in the cluster nor in the client's offline store. Without this callback, the error is an
   * unhandled rejection.
   */
  readonly onUnsaved?: ((error: Error, value: T) => void) | undefined;
}

/**
 * The editor's properties at this render. Its functions keep their identity until the key, the bucket or the client
 * changes, and always act on the document of the key that they were created for.
 */
export interface EditorState<T> extends Pick<Editor<T>, "value" | "status" | "error" | "stored" | "isKept"> {
  /**
   * Sets the value, or computes it from the current one if you pass a function.
   * @throws ValidationError while `status` is `loading`, and after the editor has closed.
   */
  readonly set: (value: T | ((current: T) => T)) => void;
  /**
   * Saves at once, and resolves when the changes so far are stored in the cluster. During an outage it keeps waiting,
   * and after any other error of a save it rejects.
   */
  readonly flush: () => Promise<void>;
  /**
   * Call it after the error `outcome-unknown`, to save the changes as a new write. If the earlier save was stored after
   * all, they are applied twice.
   */
  readonly saveAgain: () => void;
  /** Drops the unsaved changes. A save that was already sent may still take effect. */
  readonly discard: () => void;
}

/**
 * Edits a document while the component is mounted, and saves the remaining changes when it unmounts. While `documents`
 * or `key` is null or undefined, `status` stays `loading`.
 */
export function useEditor<T, K>(
  documents: EditorSource<T, K> | null | undefined,
  key: NoInfer<K> | null | undefined,
  options: UseEditorOptions<NoInfer<T>> = {},
): EditorState<T> {
  refuseUnknown("useEditor()", options, ["delay", "onUnsaved"]);
  const open = (each: EditorOptions): Editor<T> | undefined =>
    key === undefined || key === null ? undefined : documents?.edit(key, each);
  return useStore([...placeOf(documents), key], options, () => editorStore(open));
}

function editorStore<T>(
  open: (options: EditorOptions) => Editor<T> | undefined,
): Store<EditorState<T>, UseEditorOptions<T>> {
  /**
   * The editor that was opened last. React may subscribe and unsubscribe several times, under StrictMode or when it
   * hides and shows a component, and each subscription (`start`) opens a new editor.
   */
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
      // If `next` is a function, do not call it while the editor is loading. There is no current value yet, and
      // `editor.set` throws anyway.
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
      const onChange = (): void => {
        const { value, status, error, stored, isKept } = opened();
        show({ ...loading, value, status, error, stored, isKept });
      };
      const editor = (current = open({ delay: options().delay, onChange }));
      if (editor === undefined) return () => {};
      return () =>
        closeUnmounted(editor, options().onUnsaved && ((error) => options().onUnsaved?.(error, editor.value as T)));
    },
  };
}
