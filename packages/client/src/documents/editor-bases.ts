/** What an editor's unsaved changes start from, how they move on to a newer state, and which write saves them (decision 92). */
import { applyAnswers, equalBytes, parseJson, printJson, sameJson, valueAt, type Json } from "@kvorum/core/client";
import type { MergeOptions } from "@kvorum/core/client";
import { utf8 } from "#platform";
import { encoded } from "../buckets/values.js";
import { copyWithOrigins } from "../codecs/edits/origins.js";
import { startOf } from "../codecs/edits/start.js";
import { JSON_TYPE, jsonCodec } from "../codecs/json-codec.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { strictText } from "../codecs/utf8.js";
import { ConditionFailedError } from "../errors.js";
import { NO_RULES } from "../merging/rules.js";
import type { ReadResult } from "../results/read-result.js";
import { rebased, refuseDraft } from "./drafts.js";
import { EditorValues } from "./editor-values.js";
import type { Document } from "./options.js";
import { EnteredFields, ownValue, type Conflict } from "./own-sides.js";
import { editedAlone } from "./refused-merge.js";
import type { DocumentSteps, Edit } from "./steps.js";
import { shownBy, type View } from "./view.js";

/** A stored value that a write can edit: that of a read, or of an earlier write. */
export interface Branch {
  /** Undefined if the document is missing. */
  readonly bytes: Uint8Array | undefined;
  readonly context: string;
  /** A state that has the versions of the context. */
  readonly read: ReadResult;
  /** If the schema refuses the merge of `read`: the version that is shown instead. */
  readonly alone?: View | undefined;
  /**
   * Set if others had replaced the write before its retry was answered, so that `read` lacks it. The cluster could not tell what an edit of
   * it changes, and would make conflicts of all differences, also of sums. This is the last branch whose versions are known.
   */
  readonly earlier?: Branch | undefined;
}

/** A conflict in which the person has a value. Its branch has not seen the other values, so an edit of it discards none. */
interface Side extends Pick<Conflict, "path" | "steps"> {
  readonly branch: Branch;
}

export interface Base {
  readonly branch: Branch;
  /** The branch's value with the person's sides. For a missing document it is `initial`, or undefined. */
  readonly shown: Uint8Array | undefined;
  readonly sides: readonly Side[];
  /** The conflicts that the person has been shown, as the times of their values by their paths. */
  readonly conflicts: ReadonlyMap<string, string>;
}

/** A state of the key, as the editor would go on from it. */
export interface Latest<T> {
  readonly base: Base;
  readonly value: T | undefined;
  readonly stored: Document<T> | undefined;
}

/** An unsaved value: in its stored form, or as the program's JSON if the schema refuses it. */
export interface KeptValue {
  readonly edited?: Uint8Array | undefined;
  readonly input?: Uint8Array | undefined;
}

const ANY_JSON = /* @__PURE__ */ jsonCodec(true, true);

/** One write. */
export interface Save {
  readonly edit: Edit;
  readonly from: Branch;
  /** Set if it saves only the changes in this conflict. */
  readonly side: Side | undefined;
  /** What the person has, as far as this write saves it. */
  readonly shown: Uint8Array;
}

export class EditorBases<T> {
  readonly #entered = new EnteredFields();
  readonly #values: EditorValues<T>;
  /** Restored changes that the value does not show, because another model has made them: those from `seen` to `written`. */
  hidden: { readonly seen: Uint8Array; readonly written: Uint8Array } | undefined;

  constructor(readonly steps: DocumentSteps<T>) {
    this.#values = new EditorValues(steps);
  }

  /** `before`: the editor's base, if it has one. @throws ValidationError if the value cannot be read. */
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
    // The same array gives the same value.
    const shown = bytes && before?.shown && equalBytes(bytes, before.shown) ? before.shown : bytes;
    const base = { branch, shown, sides: own, conflicts };
    return { base, value: shown && (await this.#values.decoded(shown, branch)), stored };
  }

  /** The same for the state from which a list has shown `value`. */
  async seen(read: ReadResult, value: T | undefined): Promise<Latest<T>> {
    const latest = await this.latest(read, undefined);
    if (value === undefined || latest.base.shown === undefined) return latest;
    this.#values.noteDecoded(latest.base.shown, value);
    return { ...latest, value };
  }

  /** Unsaved changes, in the form that the local store keeps. */
  async kept({ shown, branch }: Base, value: T): Promise<KeptValue> {
    try {
      return { edited: this.#withHidden(await this.#values.edited(shown, branch, value), branch) };
    } catch (error) {
      if (schemaOf(this.steps.codec) === undefined) throw error;
      // The user may still be typing.
      return { input: await encoded(ANY_JSON, value, undefined) };
    }
  }

  /** The value for changes that were kept, perhaps under another model. If the schema refuses it, its save tells. */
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

  /** What to show of `latest` to a user whose `input` is saved in `base`. */
  afterSave({ shown, branch }: Base, input: T | undefined, latest: T | undefined): Promise<T | undefined> {
    return this.#values.withInput(input, shown && { bytes: shown, branch }, latest);
  }

  #sidesIn(all: readonly Conflict[], before: Base, isNew: (path: string) => boolean): (Side & Answered)[] {
    const shown = jsonOf(before.shown);
    return all.flatMap((conflict) => {
      const { path, steps } = conflict;
      const isKept = before.sides.some((each) => each.path === path);
      const own = isKept || (isNew(path) && this.#entered.touches(conflict)) ? ownValue(conflict, shown) : undefined;
      const branch = branchAt(before, path);
      return own && branch.bytes ? { path, steps, branch, value: own.value } : [];
    });
  }

  /** Call it when the editor goes on from `next`. */
  moved(before: Base | undefined, { shown }: Base): void {
    if (before?.shown && shown && !equalBytes(before.shown, shown))
      this.#entered.replace(jsonOf(before.shown), jsonOf(shown) as Json);
  }

  /**
   * `onto` with the changes from `base` to `value`. One that conflicts becomes a side, whose save makes the conflict.
   * It rejects if a conflict cannot be a side, or the schema refuses a value.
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
    // The paths are those of the completed value.
    for (const { shown, branch } of [base, onto])
      if (!sameJson(jsonOf(shown), jsonOf(await this.#values.completed(shown as Uint8Array, branch)))) refuseDraft();
    const old = jsonOf(base.shown);
    const shown = changed(onto.shown as Uint8Array, sides.map(partOf.bind(null, old)));
    const others = onto.sides.filter(({ path }) => sides.every((each) => each.path !== path));
    return { base: { ...onto, shown, sides: [...others, ...sides] }, value: merged };
  }

  /** Whether `onto` has all changes of `save`, so that it does not matter whether that was stored. A sum never passes. */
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

  /** The next write on the way from `base` to `value`. @throws ValidationError if the schema refuses the value. */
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
    // As an update from `initial`, the beginnings of two people merge as edits of that value.
    const initial = from.bytes === undefined ? before : undefined;
    const only = from.alone && editedAlone(from.read, from.alone, bytes);
    const action = initial ? "update" : "put";
    const start = bytes === edited ? startOf(own)?.bytes : undefined;
    const edit = { action, bytes, contentType: JSON_TYPE, initial, start, only, read: from.read.body } as const;
    return { edit, from, side, shown };
  }

  /** All three values are completed, or a default or a migration would pass for a change. */
  async #rebased(base: Base, edited: Uint8Array, onto: Base, decide?: MergeOptions["decide"]): Promise<Uint8Array> {
    const seen = base.shown === undefined ? utf8("{}") : await this.#values.completed(base.shown, base.branch);
    const written = await this.#values.completed(onto.shown as Uint8Array, onto.branch);
    return rebased({ seen, written, rules: onto.branch.read.merging.merge ?? NO_RULES }, edited, decide);
  }
}

/** The base after `save` was stored. `context`: that of the write. */
export function baseAfter(base: Base, { edit, from, side, shown }: Save, context: string, read: ReadResult): Base {
  const isKnown = from.bytes === undefined || read.versions.some(({ value }) => equalBytes(value, edit.bytes));
  const branch = { bytes: edit.bytes, context, read, earlier: isKnown ? undefined : (from.earlier ?? from) };
  if (side === undefined) return { ...base, branch, shown };
  const sides = base.sides.map((each) => (each === side ? { ...each, branch: branch.earlier ?? branch } : each));
  return { ...base, shown, sides };
}

/** The branch on which the person's side of a conflict at `path` goes on. */
function branchAt({ sides, branch }: Base, path: string): Branch {
  return sides.find((each) => each.path === path)?.branch ?? branch.earlier ?? branch;
}

/** Writes leave a delete that has raced them standing, and an order that they do not change. So neither needs a side. */
function conflictsOf(read: ReadResult, view: View): Conflict[] {
  if (view.only !== undefined)
    return [{ path: "", steps: [], values: read.versions.map(({ value }) => jsonOf(value)) }];
  return (shownBy(read)?.questions ?? []).flatMap(({ path, steps, order, candidates }) => {
    const values = candidates.map(({ value }) => value).filter((value) => path !== "" || value !== undefined);
    return order === undefined && values.length > 1 ? { path, steps, values } : [];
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
