/** Closes the editor of a component that has unmounted. */

/**
 * Closes an editor, which saves its remaining changes. If that fails, the changes are lost, unless the client's offline
 * store on the device has them (`isKept`). If they are lost, this passes the error to `onUnsaved`, or without that
 * callback causes an unhandled rejection.
 */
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
