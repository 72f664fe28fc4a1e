/** Closes the editor of a component that has unmounted. */

/** If changes are lost, it calls `onUnsaved`, or without that causes an unhandled rejection. */
export function closeUnmounted(
  editor: { close(): Promise<void>; readonly isKept: boolean },
  onUnsaved: ((error: Error) => void) | undefined,
): void {
  void editor.close().catch((error: Error) => {
    if (editor.isKept) return;
    if (onUnsaved === undefined) throw error;
    onUnsaved(error);
  });
}
