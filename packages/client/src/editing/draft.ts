/**
 * The data that the parts of one editor share (its main loop, the sender that saves the user's changes, and the rebaser
 * that merges in those of others): the editor's state, and the newest state of its document.
 */
import { errorAt } from "../base/error-at.js";
import { shownKey, type Key } from "../base/key.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";
import { EditorBases, type Base, type Latest } from "./editor-bases.js";
import type { EditorDevice } from "./editor-device.js";
import {
  baseOf,
  FIRST_STATE,
  hasEnded,
  isUnsaved,
  transition,
  type EditorEvent,
  type EditorState,
} from "./editor-state.js";
import type { Following } from "./following.js";

export class Draft<T> {
  readonly bases: EditorBases<T>;
  /**
   * Stores the editor's unsaved changes locally, so that they survive a reload. Set only with the client's option
   * `offline`.
   */
  device: EditorDevice | undefined;
  /**
   * The newest stored state of the document that could be decoded. The state that the user's unsaved changes start from
   * (`base`) may be older than this one, until those changes have been merged into it. That may be impossible, or have
   * to wait for the response to a save.
   */
  latest: Latest<T> | undefined;
  /**
   * The error of decoding the document's newest stored state, for example because the schema rejects its value, or of
   * loading what the editor starts from. The next state that can be decoded clears it.
   */
  valueError: Error | undefined;
  #state: EditorState<T> = FIRST_STATE;

  constructor(
    readonly steps: DocumentSteps<T>,
    readonly key: Key,
    readonly following: Following,
  ) {
    this.bases = new EditorBases(steps);
  }

  get state(): EditorState<T> {
    return this.#state;
  }

  get base(): Base | undefined {
    return baseOf(this.#state);
  }

  get isUnsaved(): boolean {
    return isUnsaved(this.#state);
  }

  get hasEnded(): boolean {
    return hasEnded(this.#state);
  }

  /**
   * Whether every change of the user is stored in the cluster or in the offline store on this device, so that a reload
   * of the page loses nothing.
   */
  get isKept(): boolean {
    const { changes, saved } = this.#state;
    return changes <= Math.max(saved, this.device?.kept ?? 0);
  }

  apply(event: EditorEvent<T>): void {
    this.#state = transition(this.#state, event);
  }

  located(error: unknown): Error {
    return errorAt(shownKey(this.steps.name, this.key), error) as Error;
  }
}
