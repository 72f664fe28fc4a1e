/** Merges the changes of others into an editor's value, by moving its unsaved changes onto the newest stored state. */
import { equalBytes } from "@kvorum/core/client";
import type { ReadResult } from "../base/results/read-result.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import type { Draft } from "./draft.js";
import { isCreatedAnew, type Base, type Latest } from "./editor-bases.js";
import { DISPUTED } from "./editor-device.js";
import { unasked } from "./editor-state.js";

type Moved<T> = Omit<Latest<T>, "stored">;

/**
 * The inputs of the last run of `Rebaser.look`, which merges the newest stored state (`read`) into the editor's value.
 * They are remembered so that it runs again only if one has changed. `base` is the stored state that the user's changes
 * start from. `changes` counts those changes, and `releases` the writes that the editor has stopped waiting for.
 */
interface Looked {
  readonly read: ReadResult;
  readonly base: Base | undefined;
  readonly changes: number;
  readonly releases: number;
}

export class Rebaser<T> {
  #looked: Looked | undefined;

  /** `onLooked` is called after each attempt to merge a newer stored state into the editor's value ({@link look}). */
  constructor(
    private readonly draft: Draft<T>,
    private readonly onLooked: () => void,
  ) {}

  /**
   * Whether {@link look}, which merges the newest stored state into the editor's value, should run again. That is so if
   * a newer stored state has arrived, or if the state that the user's changes start from (the base) has changed. It is
   * so if the editor has given up waiting for a write's outcome (`releases`), because nothing is merged during that
   * wait. And it is so if an earlier merge has failed to move the base and the user has changed the value since,
   * because the new value may merge.
   */
  get hasNews(): boolean {
    const { following, latest, base, state } = this.draft;
    const looked = this.#looked;
    if (following.newest === undefined) return false;
    if (looked?.read !== following.newest || looked.base !== base || looked.releases !== state.releases) return true;
    return latest?.base !== base && looked.changes !== state.changes;
  }

  /**
   * Decodes the newest known stored state, merges the user's unsaved changes into it, and makes it the state that those
   * changes start from (the base). The base stays as it is if moving it could lose one of the user's changes, or apply
   * one twice.
   */
  async look(): Promise<void> {
    const { draft } = this;
    const { base, state } = draft;
    const read = draft.following.newest as ReadResult;
    const looked = (this.#looked = { read, base, changes: state.changes, releases: state.releases });
    try {
      const latest = await draft.bases.latest(read, base);
      draft.latest = latest;
      draft.valueError = undefined;
      const { changes } = draft.state;
      // A write without a response may or may not be part of the newest state. Until that is known, merging the user's
      // changes into that state could apply them twice.
      const next = unasked(draft.state).name === "none" ? await this.#valueAt(latest) : undefined;
      if (next !== undefined && changes === draft.state.changes && looked.releases === draft.state.releases) {
        draft.bases.moved(draft.base, next.base);
        draft.apply({ kind: "moved", ...next });
        this.#looked = { ...looked, base: next.base };
      }
    } catch (error) {
      draft.valueError = draft.located(error);
    }
    this.onLooked();
  }

  /**
   * Whether the stored state that the user's changes start from was read from another cluster than the one that the
   * client has now reached, as a cached state may be. This cluster knows none of that state's versions, so the changes
   * are not saved until the program calls `saveAgain`. The same holds if another user may have made them.
   */
  isForeign({ branch }: Base): boolean {
    const { following, device, steps } = this.draft;
    const cluster = device?.clusterOf(branch.read);
    if (cluster === DISPUTED) return true;
    return following.isConfirmed && cluster !== undefined && cluster !== steps.transport.cluster;
  }

  /**
   * Merges the user's unsaved changes into the given stored state. It returns the merged value, and the stored state
   * that the changes start from afterwards (`base`). Undefined if they cannot be merged. They are then normally saved
   * as an edit of their old base, and the cluster records any conflict. Changes that were made for another cluster, or
   * to a document that has been deleted since, are merged only after the program has called `saveAgain` (`mayRevive`).
   */
  async #valueAt({ base: next, value }: Latest<T>): Promise<Moved<T> | undefined> {
    const { base, bases, state, isUnsaved } = this.draft;
    if (base === undefined) return { base: next, value: copyWithOrigins(value) };
    if (!isUnsaved) return { base: next, value: await bases.afterSave(base, state.value, value) };
    const own = { base: next, value: state.value };
    if (this.isForeign(base)) return state.mayRevive ? this.#transplanted(base, next) : undefined;
    // A delete is never moved to another document. With its old context, it removes nothing of that.
    if (isCreatedAnew(base, next))
      return state.mayRevive && !state.isRemoved ? this.#transplanted(base, next) : undefined;
    // If another writer has changed the value or added a conflicting one, an unsaved delete keeps its old causal
    // context. With the new one, it would also delete changes that its user has not seen.
    const hasNewConflict = [...next.conflicts].some(([path, values]) => base.conflicts.get(path) !== values);
    if (state.isRemoved)
      return next.branch.bytes === undefined || (isSame(base, next) && !hasNewConflict) ? own : undefined;
    if (next.branch.bytes === undefined)
      return state.mayRevive || (base.branch.bytes === undefined && isSame(base, next)) ? own : undefined;
    // An invalid value cannot be merged, so it stays on its base unless the stored value is the same.
    if (await bases.editsOutlivedObject(base, state.value as T, next).catch(() => false)) return undefined;
    if (isSame(base, next)) return own;
    // Do not try to merge in two cases. If the user has created the document, and the bucket gives missing documents no
    // starting value (the option `initial`), there is no common ancestor. And changes that were restored from the
    // offline store may include some that the current schema drops (`hidden`), which a merge of `state.value` would
    // lose.
    if (base.shown === undefined || bases.hidden !== undefined) return undefined;
    return bases.merged(base, state.value as T, next).catch(() => undefined);
  }

  /**
   * Moves the unsaved changes from `base` onto `next`, which is a state of another cluster, or of a document that was
   * created in the place of the user's. The two have no common history in which a conflict could be recorded, so the
   * user's values win wherever they conflict. If they cannot be merged at all, the user's whole value replaces that of `next`.
   */
  async #transplanted(base: Base, next: Base): Promise<Moved<T>> {
    const { bases, state } = this.draft;
    const mayMerge = !state.isRemoved && next.branch.bytes !== undefined;
    const merged = mayMerge ? await bases.merged(base, state.value as T, next).catch(() => undefined) : undefined;
    return { base: next, value: merged?.value ?? state.value };
  }
}

function isSame({ shown: a }: Base, { shown: b }: Base): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
