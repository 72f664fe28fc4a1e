/** The React hook `useListEditor`, which edits a collection: the documents under one key, each with a sort key. */
import { ValidationError } from "@kvorum/client";
import { refuseUnknown } from "../options/known-options.js";
import type { EditorOptions } from "../editing/editor.js";
import type { ListEditor, ListItem } from "../editing/list-editor.js";
import { closeUnmounted } from "./unmount.js";
import { placeOf, useStore, type Store } from "./use-store.js";

/**
 * What `useListEditor` can edit: `kv.documents(name).collection(key)`, the documents that are stored under one key with
 * different sort keys.
 */
export interface ListEditorSource<T> {
  editAll(options?: EditorOptions): ListEditor<T>;
}

export interface UseListEditorOptions<T> extends Omit<EditorOptions, "onChange"> {
  /**
   * Called if unsaved changes are lost: the editor has closed, after an unmount or a change of the collection, and the
   * changes of `items` are stored neither in the cluster nor in the client's offline store. Without this callback, the
   * error is an unhandled rejection.
   */
  readonly onUnsaved?: ((error: Error, items: readonly ListItem<T>[]) => void) | undefined;
}

/**
 * What `useListEditor` returns: the edited documents and their status at this render, and functions to change them. The
 * functions keep their identity until the hook gets another collection.
 */
export interface ListEditorState<T> extends Pick<ListEditor<T>, "items" | "status" | "error" | "isKept"> {
  /** Sets an item's value, or computes it from the current one if you pass a function. */
  readonly set: (sort: string, value: T | ((current: T | undefined) => T)) => void;
  readonly delete: (sort: string) => void;
  /**
   * Saves at once, and resolves when the changes so far are stored in the cluster. During an outage it keeps waiting,
   * and after any other error of a save it rejects.
   */
  readonly flush: () => Promise<void>;
  /**
   * Call it after an item's error `outcome-unknown`, to save its changes as a new write. If the earlier save was stored
   * after all, they are applied twice.
   */
  readonly saveAgain: (sort: string) => void;
  /**
   * Drops the unsaved changes of an item, or without `sort` those of all items. A save that was already sent may still
   * take effect.
   */
  readonly discard: (sort?: string) => void;
}

/**
 * Edits a collection (the documents under one key, each with a sort key) while the component is mounted, and saves the
 * remaining changes when it unmounts. While `collection` is null or undefined, `status` stays `loading`.
 */
export function useListEditor<T>(
  collection: ListEditorSource<T> | null | undefined,
  options: UseListEditorOptions<NoInfer<T>> = {},
): ListEditorState<T> {
  refuseUnknown("useListEditor()", options, ["delay", "onUnsaved"]);
  return useStore(placeOf(collection), options, () => listStore(collection));
}

function listStore<T>(
  collection: ListEditorSource<T> | null | undefined,
): Store<ListEditorState<T>, UseListEditorOptions<T>> {
  /**
   * The list editor that was opened last. React may subscribe and unsubscribe several times, under StrictMode or when
   * it hides and shows a component, and each subscription (`start`) opens a new editor.
   */
  let current: ListEditor<T> | undefined;
  const opened = (): ListEditor<T> => {
    if (current === undefined) throw new ValidationError("bad-parameter", "the editor is still loading");
    return current;
  };
  const loading: ListEditorState<T> = {
    items: [],
    status: "loading",
    error: undefined,
    isKept: true,
    set: (sort, next) => {
      const list = opened();
      const change = typeof next === "function" ? (next as (current: T | undefined) => T) : () => next;
      list.set(sort, change(list.items.find((item) => item.sort === sort)?.value));
    },
    delete: (sort) => opened().delete(sort),
    flush: async () => current?.flush(),
    saveAgain: (sort) => current?.saveAgain(sort),
    discard: (sort) => current?.discard(sort),
  };
  return {
    loading,
    start(show, options) {
      const onChange = (): void => {
        const { items, status, error, isKept } = opened();
        show({ ...loading, items, status, error, isKept });
      };
      const list = (current = collection?.editAll({ delay: options().delay, onChange }));
      if (list === undefined) return () => {};
      const unsaved = (): ListItem<T>[] => list.items.filter(({ status }) => status === "unsaved");
      return () => closeUnmounted(list, options().onUnsaved && ((error) => options().onUnsaved?.(error, unsaved())));
    },
  };
}
