/** A failing run that `--shrink` has made small, as the file that `--replay` plays again while a developer looks for the cause. */
import type { Script } from "./run/script.js";

export interface SavedRun {
  /** One sentence: what went wrong. */
  readonly name: string;
  /** The invariant that it violated. */
  readonly invariant: string;
  /** The planted bug with which it was found. */
  readonly plant?: string;
  readonly script: Script;
}

export function encodeSavedRun(run: SavedRun): string {
  return `${JSON.stringify(run, undefined, 1)}\n`;
}

/** @throws SyntaxError if the text is not JSON. Its content is trusted, because the simulator has written it. */
export function decodeSavedRun(text: string): SavedRun {
  return JSON.parse(text) as SavedRun;
}
