/** Tells of a likely mistake of the program. `node --no-warnings` silences it, and `--trace-warnings` shows the call. */
export function warn(code: string, text: string): void {
  process.emitWarning(text, { type: "KvorumWarning", code });
}
