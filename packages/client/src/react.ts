/**
 * Hooks for React 18 and later (docs/guide/react.md). While a component is mounted, `useLive` keeps the result of a
 * read up to date, `useEditor` edits one document, and `useListEditor` edits the documents under one key.
 * @packageDocumentation
 */
export { useEditor, type EditorSource, type EditorState, type UseEditorOptions } from "./react/use-editor.js";
export type { LiveSource } from "./calls/live.js";
export { useLive, type LiveState, type UseLiveOptions } from "./react/use-live.js";
export {
  useListEditor,
  type ListEditorSource,
  type ListEditorState,
  type UseListEditorOptions,
} from "./react/use-list-editor.js";
