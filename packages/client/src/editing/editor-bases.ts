/**
 * An editor's *base* is the stored state that its user's unsaved changes start from. This file builds bases, moves
 * unsaved changes onto a newer one, and computes the write that saves them (decision 92).
 */
import { applyAnswers, equalBytes, parseJson, printJson, sameJson, valueAt, type Json } from "@kvorum/core/client";
import {
  editsObject,
  objectsRecreatedSince,
  peekContext,
  Recreations,
  type MergeOptions,
  type VersionVector,
} from "@kvorum/core/client";
import { utf8 } from "#platform";
import { encoded } from "../calls/values.js";
import { copyWithOrigins } from "../values/codecs/edits/origins.js";
import { startOf } from "../values/codecs/edits/start.js";
import { JSON_TYPE, jsonCodec } from "../values/codecs/json-codec.js";
import { schemaOf } from "../values/codecs/merge-aids.js";
import { strictText } from "../values/codecs/utf8.js";
import { ConditionFailedError } from "../base/errors.js";
import { contextBytes } from "../base/results/context-text.js";
import { MERGING } from "../values/merging/conflicted.js";
import { NO_RULES } from "../values/merging/rules.js";
import type { ReadResult } from "../base/results/read-result.js";
import { rebased, refuseDraft } from "../kinds/documents/drafts.js";
import { EditorValues } from "./editor-values.js";
import type { Document } from "../options/documents.js";
import { EnteredFields, type Conflict } from "./own-sides.js";
import type { DocumentSteps, Edit } from "../kinds/documents/steps.js";
import { shownBy, type View } from "../kinds/documents/view.js";

/**
 * A stored value with its causal context, which a write can edit. It comes from a read, or from the response to an
 * earlier write.
 */
export interface Branch {
  /**
   * The document's JSON, as it was written or as a read shows it after merging the siblings. Undefined if the document
   * is missing.
   */
  readonly bytes: Uint8Array | undefined;
  readonly context: string;
  /**
   * All versions of the key, from the read or write that returned `context`. The node that coordinates a save compares
   * the new value with the versions that `context` covers, to tell what the save changes. It may no longer have those
   * versions itself, so the save can carry them.
   */
  readonly read: ReadResult;
  /**
   * Set if the schema rejects the value that merging the siblings of `read` gives, but accepts one of those siblings.
   * The user then sees just that sibling, and this field holds it.
   */
  readonly alone?: View | undefined;
  /**
   * Set if `read` lacks the version that has this value. That happens if the value was written by a retried save, and
   * other writers had replaced its version before the retry's response. Without that version, the cluster could not
   * tell what an edit of it changes, and would report every difference as a conflict. So a change at a conflicting path
   * is saved as an edit of `earlier`, the last preceding value whose version is known.
   */
  readonly earlier?: Branch | undefined;
}

/**
 * The user's side of a conflict: a path at which the editor shows the user's own conflicting value. Further changes at
 * that path are saved as edits of `branch`, a stored value whose causal context does not cover the other writers'
 * conflicting versions. So such a save does not overwrite them, and the conflict stays open.
 */
interface Side extends Pick<Conflict, "path" | "steps"> {
  readonly branch: Branch;
}

/** The stored state that a user's unsaved changes start from. */
export interface Base {
  readonly branch: Branch;
  /**
   * The value that the user was shown: the stored value (`branch`), except that at each unresolved conflict in `sides`
   * it has the value that this user has entered. For a missing document it is the bucket's value for new documents (the
   * option `initial`), or undefined without that option.
   */
  readonly shown: Uint8Array | undefined;
  readonly sides: readonly Side[];
  /**
   * The conflicts that the document had in this state. Each path maps to the joined timestamps of its conflicting
   * values. If a later state has other timestamps at a path, the conflict there is new, and may involve this user's
   * last save.
   */
  readonly conflicts: ReadonlyMap<string, string>;
}

/**
 * A stored state of the document, decoded. `value` is what an editor without unsaved changes shows for it, and `base`
 * is the same state in the form from which the user's next changes start. `stored` is what `get` would return for it.
 */
export interface Latest<T> {
  readonly base: Base;
  readonly value: T | undefined;
  readonly stored: Document<T> | undefined;
}

/**
 * An editor's unsaved value, as it is written to the offline store on the device, to survive a reload. `edited` is the
 * value as the bucket's codec encodes it. If the schema rejects the value, `input` has it as plain JSON instead.
 */
export interface KeptValue {
  readonly edited?: Uint8Array | undefined;
  readonly input?: Uint8Array | undefined;
}

export const ANY_JSON = /* @__PURE__ */ jsonCodec(true, true);

/** One write by which an editor saves changes. `edit` is what it sends, and `from` the stored value that it edits. */
export interface Save {
  readonly edit: Edit;
  readonly from: Branch;
  /**
   * Set if the write saves only the user's changes at the path of this unresolved conflict. The user's changes at other
   * paths then need a further write.
   */
  readonly side: Side | undefined;
  /**
   * The document as the user saw it before their unsaved changes, plus those of the changes that this write saves. Once
   * the write is stored, each difference between this and the editor's value is an unsaved change.
   */
  readonly shown: Uint8Array;
}

export class EditorBases<T> {
  readonly #entered = new EnteredFields();
  readonly #values: EditorValues<T>;
  /**
   * Unsent changes from the offline store that the current schema drops, because they were made with another one, such
   * as that of another version of the application. `written` is the restored document with these changes, and `seen` is
   * the same document without them, as the editor shows it. Until they are stored, each save merges that difference
   * into the value that it writes, so that it is not lost.
   */
  hidden: { readonly seen: Uint8Array; readonly written: Uint8Array } | undefined;

  constructor(readonly steps: DocumentSteps<T>) {
    this.#values = new EditorValues(steps);
  }

  /**
   * Decodes the stored state `read`. `before` is the state that the editor has shown so far, if any. It is used to find
   * the conflicts in which one of the values is this user's, because the editor keeps showing that value.
   * @throws ValidationError if the value cannot be read.
   */
  async latest(read: ReadResult, before: Base | undefined): Promise<Latest<T>> {
    const { steps } = this;
    const deadline = steps.deadline({});
    const stored = await steps.foundOf(read, deadline);
    const view = await steps.viewOf(read, deadline);
    const alone = view?.only === undefined ? undefined : view;
    const branch = { bytes: view?.bytes, context: read.contextText, read, alone };
    const conflicts = new Map(
      view?.questions.map(({ path, candidates }) => [path, candidates.map((each) => each.timestamp).join()]),
    );
    const isNew = (path: string): boolean => before?.conflicts.get(path) !== conflicts.get(path);
    const own = before && view?.questions.length ? this.#sidesIn(conflictsOf(read, view), before, isNew) : [];
    const bytes = own.length > 0 ? changed(view?.bytes as Uint8Array, own) : (view ?? (await steps.initial?.()))?.bytes;
    // If the value has not changed, reuse the old array of bytes. Decoded values are cached by the identity of that
    // array, and decoding again would give new values to the schema's random defaults, such as generated IDs.
    const shown = bytes && before?.shown && equalBytes(bytes, before.shown) ? before.shown : bytes;
    const base = { branch, shown, sides: own, conflicts };
    return { base, value: shown && (await this.#values.decoded(shown, branch)), stored };
  }

  /**
   * Decodes the stored state `read`, like {@link latest}, for a document that the editor of its whole collection has
   * already decoded and shown as `value`. That value is reused, because decoding again would give new values to the
   * schema's random defaults.
   */
  async seen(read: ReadResult, value: T | undefined): Promise<Latest<T>> {
    const latest = await this.latest(read, undefined);
    if (value === undefined || latest.base.shown === undefined) return latest;
    this.#values.noteDecoded(latest.base.shown, value);
    return { ...latest, value };
  }

  /**
   * Encodes the user's unsaved `value` for the offline store on the device. The first argument is the stored state that
   * the user has edited to get that value.
   */
  async kept({ shown, branch }: Base, value: T): Promise<KeptValue> {
    try {
      return { edited: this.#withHidden(await this.#values.edited(shown, branch, value), branch) };
    } catch (error) {
      if (schemaOf(this.steps.codec) === undefined) throw error;
      // An invalid value is stored too, because the user may not have finished typing.
      return { input: await encoded(ANY_JSON, value, undefined) };
    }
  }

  /**
   * Decodes an unsaved value from the offline store on the device, which may have been written with another schema. If
   * the current schema rejects it, this returns its plain JSON, and the error is reported when the editor tries to save
   * it. If the schema drops some of the user's changes, such as a field that it does not know, those are noted in
   * `hidden`, from where later saves add them. The first argument is the stored state that the value was edited from,
   * and `pending` is a save of these changes that may already have been sent.
   */
  async restored({ shown, branch }: Base, { edited, input }: KeptValue, pending: Save | undefined): Promise<T> {
    const asJson = (): T => ANY_JSON.decode((edited ?? input) as Uint8Array, ANY_JSON) as T;
    if (edited === undefined) return asJson();
    if (pending !== undefined) this.#entered.add(jsonOf(shown), jsonOf(pending.shown) as Json);
    const value = await this.#values.decoded(edited, branch).catch(asJson);
    const seen = await this.#values.completed(pending?.shown ?? shown, branch, value).catch(() => undefined);
    const written = seen && (await this.#values.completed(edited, branch).catch(() => undefined));
    if (seen && written && !sameJson(jsonOf(seen), jsonOf(written))) this.hidden = { seen, written };
    return copyWithOrigins(value);
  }

  #withHidden(edited: Uint8Array, { read }: Branch): Uint8Array {
    if (this.hidden === undefined) return edited;
    const keepOwn: MergeOptions["decide"] = ({ steps }) => ({ value: valueAt(jsonOf(edited), steps) });
    return rebased({ ...this.hidden, rules: read.merging.merge ?? NO_RULES }, edited, keepOwn);
  }

  /**
   * The value to show when an editor without unsaved changes gets the newer stored value `latest`. The result is
   * `latest`, except where it differs from `input`, the value shown so far, only because the schema has normalized it,
   * for example by trimming a text. There the input stays as the user typed it. The first argument is the stored state
   * from before `latest`, which has the normalized form of `input`.
   */
  afterSave({ shown, branch }: Base, input: T | undefined, latest: T | undefined): Promise<T | undefined> {
    return this.#values.withInput(input, shown && { bytes: shown, branch }, latest);
  }

  /**
   * Returns the conflicts among `all` in which one of the values is the user's own, each with that value, which the
   * editor keeps showing. A conflict is considered only if the editor's previous state `before` already showed the
   * user's value at its path, or if it is new (`isNew`) and concerns a field that this user has changed.
   */
  #sidesIn(all: readonly Conflict[], before: Base, isNew: (path: string) => boolean): (Side & Answered)[] {
    const shown = jsonOf(before.shown);
    return all.flatMap((conflict) => {
      const { path, steps } = conflict;
      const isKept = before.sides.some((each) => each.path === path);
      const own =
        isKept || (isNew(path) && this.#entered.touches(conflict))
          ? this.#entered.ownValue(conflict, shown)
          : undefined;
      const branch = branchAt(before, path);
      return own && branch.bytes ? { path, steps, branch, value: own.value } : [];
    });
  }

  /**
   * Call it when the stored state that the editor continues from changes, from `before` to the second argument. Fields
   * that other writers have overwritten in between no longer count as entered by this user, so a later conflict in them
   * is not taken for this user's. A list or a text of several lines still counts, because it may still contain the
   * user's change.
   */
  moved(before: Base | undefined, { shown }: Base): void {
    if (before?.shown && shown && !equalBytes(before.shown, shown))
      this.#entered.replace(jsonOf(before.shown), jsonOf(shown) as Json);
  }

  /**
   * Applies the user's unsaved changes (from the stored state `base` to `value`) to the newer stored state `onto`, and
   * returns the merged value, and the state that the changes start from afterwards. Where a change conflicts with
   * `onto`, the user's value stays, and the path is noted in the returned state's `sides`. The change at that path is
   * later saved as an edit of the older stored value, so that the cluster records the conflict.
   *
   * It rejects if the schema rejects a value, or if a conflict is about the order of a list. It rejects for any
   * conflict if the document was missing in `base`, or if the schema's migrations or defaults change either stored
   * value.
   */
  async merged(base: Base, value: T, onto: Base): Promise<{ readonly base: Base; readonly value: T }> {
    const edited = await this.#values.completed(base.shown, base.branch, value);
    const sides: Side[] = [];
    const bytes = await this.#rebased(base, edited, onto, ({ path, steps, order }) => {
      if (order !== undefined || base.branch.bytes === undefined) return undefined;
      sides.push({ path, steps, branch: branchAt(base, path) });
      return { value: valueAt(jsonOf(edited), steps) };
    });
    const latest = await this.#values.decoded(bytes, onto.branch);
    const merged = (await this.#values.withInput(value, { bytes: edited, branch: base.branch }, latest)) as T;
    if (sides.length === 0) return { base: onto, value: merged };
    // The merge has found the paths of the conflicts in values with the schema's migrations and defaults applied. Those
    // paths are valid in the stored values only if migrations and defaults change nothing there, so refuse otherwise.
    for (const { shown, branch } of [base, onto])
      if (!sameJson(jsonOf(shown), jsonOf(await this.#values.completed(shown as Uint8Array, branch)))) refuseDraft();
    const old = jsonOf(base.shown);
    const shown = changed(onto.shown as Uint8Array, sides.map(partOf.bind(null, old)));
    const others = onto.sides.filter(({ path }) => sides.every((each) => each.path !== path));
    return { base: { ...onto, shown, sides: [...others, ...sides] }, value: merged };
  }

  /**
   * Whether the user's changes, from the stored state `base` to `value`, are inside an object that was removed and
   * created again before the state `onto`. They must not be moved into the new object (I2701).
   */
  async editsOutlivedObject({ shown, branch, sides }: Base, value: T, { branch: { read } }: Base): Promise<boolean> {
    if (shown === undefined || branch.bytes === undefined) return false;
    // At a path in conflict, such as one whose object another writer has removed, the changes start from an older state.
    const recreated = [branch, ...sides.map((side) => side.branch)].flatMap((each) =>
      objectsRecreatedSince(clockOf(each), read.versions, read.merging.merge ?? NO_RULES, MERGING),
    );
    if (recreated.length === 0) return false;
    const before = jsonOf(await this.#values.completed(shown, branch));
    const after = jsonOf(await this.#values.completed(shown, branch, value));
    return recreated.some((steps) => editsObject(before, after, steps));
  }

  /**
   * Whether the newer stored state `onto` already has all changes that the given save makes to the state `base`, so
   * that it does not matter whether that save was stored. This is never true of an increment of a counter field, since
   * applying that again changes the value.
   */
  async contains(onto: Base, base: Base, { shown }: Save): Promise<boolean> {
    if (onto.branch.bytes === undefined) return false;
    try {
      const merged = await this.#rebased(base, await this.#values.completed(shown, base.branch), onto);
      return sameJson(jsonOf(merged), jsonOf(await this.#values.completed(onto.shown as Uint8Array, onto.branch)));
    } catch (error) {
      if (error instanceof ConditionFailedError) return false;
      throw error;
    }
  }

  /**
   * Builds the next write that saves the user's changes, which are the difference from the stored state that they start
   * from (the first argument) to `value`. `sides` lists the paths at which the user's value is in conflict with another
   * writer's. If the user has changed one of those, the write saves only that change, as an edit of the user's own
   * version, so that the conflict stays open. The other changes then follow in later writes.
   * @throws ValidationError if the schema rejects the value.
   */
  async saveOf({ branch, shown: before, sides }: Base, value: T): Promise<Save> {
    const source = before && (await this.#values.sourceOf(before, branch));
    const own = await this.steps.encoded(value, branch.context, this.steps.deadline({}), source);
    const edited = this.#withHidden(own, branch);
    const old = jsonOf(before);
    const json = jsonOf(edited) as Json;
    this.#entered.add(old, json);
    const side = sides.find(({ steps }) => !sameJson(valueAt(old, steps), valueAt(json, steps)));
    const from = side?.branch ?? branch;
    let shown = edited;
    let bytes = edited;
    if (sides.length > 0) {
      const seen = before as Uint8Array;
      const written = from.bytes as Uint8Array;
      if (side) shown = changed(seen, [partOf(json, side)]);
      try {
        bytes = rebased({ seen, written, rules: branch.read.merging.merge ?? NO_RULES }, shown);
      } catch {
        const stored = jsonOf(written);
        bytes = side ? changed(written, [partOf(json, side)]) : changed(edited, sides.map(partOf.bind(null, stored)));
      }
    }
    // The bucket's option `initial` is the value that a missing document starts from. With that option, a new document
    // is written as an update of that value. If two users create it concurrently, their values then have a common
    // ancestor, and can be merged.
    const initial = from.bytes === undefined ? before : undefined;
    const only = from.alone?.only;
    const action = initial ? "update" : "put";
    const start = bytes === edited ? startOf(own)?.bytes : undefined;
    const edit = { action, bytes, contentType: JSON_TYPE, initial, start, only, read: from.read.body } as const;
    return { edit, from, side, shown };
  }

  /**
   * A three-way merge: applies the user's changes, from the stored state `base` to the value `edited`, to the newer
   * stored state `onto`. All three values are compared with the schema's migrations and defaults applied, or those
   * would look like changes by the user. The caller must have applied them to `edited`. It rejects if there is a
   * conflict that `decide` does not resolve.
   */
  async #rebased(base: Base, edited: Uint8Array, onto: Base, decide?: MergeOptions["decide"]): Promise<Uint8Array> {
    const seen = base.shown === undefined ? utf8("{}") : await this.#values.completed(base.shown, base.branch);
    const written = await this.#values.completed(onto.shown as Uint8Array, onto.branch);
    return rebased({ seen, written, rules: onto.branch.read.merging.merge ?? NO_RULES }, edited, decide);
  }
}

/**
 * Returns the stored state that the user's further changes start from once the given save is stored. `base` is that
 * state before the save. `context` and `read` are the causal context and the key's state from the save's response. A
 * page that is about to unload cannot wait for that response, and passes the context and state that the save edits.
 */
export function baseAfter(base: Base, { edit, from, side, shown }: Save, context: string, read: ReadResult): Base {
  const isKnown = from.bytes === undefined || read.versions.some(({ value }) => equalBytes(value, edit.bytes));
  const branch = { bytes: edit.bytes, context, read, earlier: isKnown ? undefined : (from.earlier ?? from) };
  if (side === undefined) return { ...base, branch, shown };
  const sides = base.sides.map((each) => (each === side ? { ...each, branch: branch.earlier ?? branch } : each));
  return { ...base, shown, sides };
}

/** Whether the stored state `onto` has another document in the place of that of `base` (I2700). */
export function isCreatedAnew({ branch }: Base, { branch: { read } }: Base): boolean {
  const clock = clockOf(branch);
  const present = Recreations.among([...read.versions, ...read.deletes], MERGING.text);
  // A document that the user creates is another one than any whose delete the editor has seen.
  if (branch.bytes === undefined)
    return present.current.some(({ lineage }) => lineage?.births.some((birth) => clock.covers(birth)));
  const seen = branch.read.versions.filter(({ dot }) => clock.covers(dot));
  return present.isNewTo(clock) || present.differsFrom(Recreations.among(seen, MERGING.text));
}

/** The writes that a save of this stored value has seen. Its state may have further ones. */
function clockOf({ context, read }: Branch): VersionVector {
  return peekContext(MERGING.text, contextBytes(context))?.vector ?? read.vector;
}

/**
 * The stored value (with its causal context) that a save must edit to write the user's value at `path` without
 * resolving a conflict there. If the user already has a conflicting value at this path, `sides` has the answer.
 * Otherwise it is `branch`, which the user's changes start from. If the version of `branch` is no longer known, the
 * cluster could not tell what an edit of it changes, so its predecessor `earlier` is used.
 */
function branchAt({ sides, branch }: Base, path: string): Branch {
  return sides.find((each) => each.path === path)?.branch ?? branch.earlier ?? branch;
}

/**
 * The conflicts of a stored state that an editor's next save could resolve by accident, by overwriting the other
 * writer's value. If one of the values is the user's own, the editor saves changes at that path separately (see
 * {@link Side}). Two kinds are left out, for which the editor always shows the stored value: a conflict with a delete
 * of the whole document or with its successor, and one about the order of a list. If the schema rejects the merged value, so that only one
 * sibling is shown (`view.only`), the whole document counts as one conflict.
 */
function conflictsOf(read: ReadResult, view: View): Conflict[] {
  if (view.only !== undefined)
    return [{ path: "", steps: [], values: read.versions.map(({ value }) => jsonOf(value)) }];
  return (shownBy(read)?.questions ?? []).flatMap(({ path, steps, order, candidates }) => {
    const values = candidates.map(({ value }) => value).filter((value) => path !== "" || value !== undefined);
    const hasSuccessor = path === "" && candidates.some(({ isOutlived }) => isOutlived);
    return order === undefined && values.length > 1 && !hasSuccessor ? { path, steps, values } : [];
  });
}

type Answered = Pick<Conflict, "steps"> & { readonly value: Json | undefined };

function partOf(whole: Json | undefined, { steps }: Side): Answered {
  return { steps, value: valueAt(whole, steps) };
}

function changed(bytes: Uint8Array, parts: readonly Answered[]): Uint8Array {
  return utf8(printJson(applyAnswers(jsonOf(bytes), parts) as Json, strictText.decode(bytes)));
}

export function jsonOf(bytes: Uint8Array | undefined): Json | undefined {
  const parsed = bytes && parseJson(strictText.decode(bytes));
  return parsed?.ok ? parsed.value : undefined;
}
