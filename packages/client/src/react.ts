/**
 * Hooks for React 18 and later: `live`, `edit` and `editAll` for as long as a component is mounted (docs/guide/react.md).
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
