/** The document of one editor: its state, and what the parts that change this state have in common. */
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
  /** Only with the option `offline`. */
  device: EditorDevice | undefined;
  /**
   * The newest state of the document that could be decoded. The base is older if unsaved changes could not be moved onto
   * this state.
   */
  latest: Latest<T> | undefined;
  /** Why the newest state cannot be decoded. */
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

  /** Whether every change is stored in the cluster or on the device. */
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
