/**
 * Emits a warning to the program's developer, for example about a likely mistake. `node --no-warnings` silences it, and
 * `--trace-warnings` shows the call that caused it.
 */
export function warn(code: string, text: string): void {
  process.emitWarning(text, { type: "KvorumWarning", code });
}
