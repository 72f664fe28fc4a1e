/**
 * Emits a warning about a likely mistake in the program. `node --no-warnings` silences it, and `--trace-warnings` shows
 * the call that caused it.
 */
export function warn(code: string, text: string): void {
  process.emitWarning(text, { type: "KvorumWarning", code });
}
