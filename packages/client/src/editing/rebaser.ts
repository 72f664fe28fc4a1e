/** Merges the changes of others into an editor's value, by moving its unsaved changes onto the newest stored state. */
import { equalBytes } from "@kvorum/core/client";
import type { ReadResult } from "../base/results/read-result.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import type { Draft } from "./draft.js";
import type { Base, Latest } from "./editor-bases.js";
import { unasked } from "./editor-state.js";

type Moved<T> = Omit<Latest<T>, "stored">;

/**
 * The inputs of one run of `Rebaser.look`, which merges the newest stored state (`read`) into the editor's value. It
 * needs to run again only if one of them has changed.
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
   * a newer stored state has arrived, if the state that the user's changes start from (the base) has changed, or if the
   * editor has stopped waiting for a write. It is also so if the user has changed the value while the base is older
   * than the newest state, because the changes may merge now.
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
   * client has now reached. The cluster that it has reached knows none of that state's versions.
   */
  isForeign({ branch }: Base): boolean {
    const { following, device, steps } = this.draft;
    const cluster = following.isConfirmed ? device?.clusterOf(branch.read) : undefined;
    return cluster !== undefined && cluster !== steps.transport.cluster;
  }

  /**
   * Merges the user's unsaved changes into the given stored state, and returns the editor's new starting point (`base`)
   * and value. Undefined if the changes cannot be merged, and must keep their old starting point. Saving them from
   * there then creates the conflict in the cluster, or reports the invalid value. Changes that were made for another
   * cluster are moved only after the program has chosen to save them anyway (`mayRevive`).
   */
  async #valueAt({ base: next, value }: Latest<T>): Promise<Moved<T> | undefined> {
    const { base, bases, state, isUnsaved } = this.draft;
    if (base === undefined) return { base: next, value: copyWithOrigins(value) };
    if (!isUnsaved) return { base: next, value: await bases.afterSave(base, state.value, value) };
    const own = { base: next, value: state.value };
    if (this.isForeign(base)) return state.mayRevive ? this.#transplanted(base, next) : undefined;
    // If another writer has changed the value, an unsaved delete keeps its old causal context. With the new one, it
    // would also delete changes that its user has not seen.
    if (state.isRemoved) return next.branch.bytes === undefined || isSame(base, next) ? own : undefined;
    if (next.branch.bytes === undefined)
      return state.mayRevive || (base.branch.bytes === undefined && isSame(base, next)) ? own : undefined;
    if (isSame(base, next)) return own;
    // Do not try to merge in two cases. If the user has created the document in a bucket without the option `initial`,
    // there is no common ancestor. And if restored changes were made with another schema (`hidden`), the editor's value
    // does not contain them, so a merge of that value would leave them out.
    if (base.shown === undefined || bases.hidden !== undefined) return undefined;
    return bases.merged(base, state.value as T, next).catch(() => undefined);
  }

  /**
   * Moves the unsaved changes from `base` onto `next`, which is a state of another cluster. That cluster cannot record
   * a conflict with versions that it never had, so the user's values win wherever the two conflict. If they cannot be
   * merged at all, the user's whole value replaces that of `next`.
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
