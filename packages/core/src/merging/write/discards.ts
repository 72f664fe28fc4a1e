/**
 * Finds the conflicting values that a write has discarded without its writer having seen them, so that the key's
 * history can keep them. It also restores such a value (I924, I925, decision 56).
 *
 *     before      { "price": 4, "name": "pen" }, with a conflict at /price between 3 and 4
 *     saved       { "name": "pen" }
 *     discarded   3 at /price. The writer was shown 4, so that is not listed.
 *     restored    { "price": 3, "name": "pen" }
 */
import { weightOfVersions } from "../../base/computation.js";
import { fail, ok } from "../../base/failure.js";
import { limits } from "../../base/limits.js";
import type { Computation } from "../../base/primitives.js";
import { applyAnswers, identityOf, valueAt } from "../values/answers.js";
import { encodeDiscards, type Discard } from "./discard-codec.js";
import { showDocument, type ShownDocument } from "../read/document.js";
import { canonicalJson, isJsonList, isJsonObject, parseJson, printJson, sameJson, type Json } from "../values/json.js";
import { pointerOf, type PathStep } from "../values/paths.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import { contentsOf, keysOfItems } from "../sequences/sequence.js";
import { takeApart } from "../values/shapes.js";
import type { Candidate, MergeVersion, OpenPath, Place } from "../types.js";
import { bytesOfText } from "../record/contents.js";

/** The versions of a key before and after one write. */
export interface Replacing {
  readonly before: readonly MergeVersion[];
  readonly after: readonly MergeVersion[];
  /** The versions that the writer had read, as far as they are known. */
  readonly read: readonly MergeVersion[];
  /**
   * Set if the document was in conflict with a concurrent delete, and this write resolves that in favor of the delete.
   * The whole document then counts as a discarded conflicting value, which the key's history keeps.
   */
  readonly losesWhole: boolean;
  readonly rules: MergeRules;
}

/**
 * Finds the conflicting values that a write has discarded, and returns them encoded, or undefined if there are none. A
 * value that the writer was shown, or has written, does not count as discarded.
 */
export const FIND_DISCARDS: Computation<Replacing, Uint8Array | undefined> = {
  name: "search for discarded candidates",
  weightOf: ({ before, after }) => weightOfVersions(before) + weightOfVersions(after),
  run(input, primitives) {
    const show = (versions: readonly MergeVersion[]): ShownDocument | undefined =>
      showDocument(versions, input.rules, primitives);
    const before = show(input.before);
    if (before === undefined) return ok(undefined);
    const questions = withoutDeletes(before.questions);
    if (input.losesWhole && !questions.some(isOfWhole)) questions.unshift(wholeOf(before.value, input.before));
    if (questions.length === 0) return ok(undefined);
    const after = show(input.after);
    const open = new Map(withoutDeletes(after?.questions ?? []).map((question) => [question.path, question]));
    // Find the conflicts from which the write may have discarded a value. A conflicting value keeps its timestamp when
    // it is edited or stored again, so one whose timestamp is missing after the write may be gone. Counting the values
    // is not enough, because a new one may have replaced the discarded one. A conflict about a list or a text is always
    // included: a value may remain, and still have lost some of its items.
    const shrunk = questions.filter(({ path, candidates }) => {
      const stamps = new Set(open.get(path)?.candidates.map(({ stamp }) => stamp));
      return candidates.some(({ stamp, value }) => !stamps.has(stamp) || hasItems(value));
    });
    if (shrunk.length === 0) return ok(undefined);
    const read = input.read === input.before ? before : show(input.read);

    const { text } = primitives;
    const bytesOf = (value: Json): Uint8Array => bytesOfText(printJson(value), text);
    const finder = new Finder();
    const arounds = new Map<Json, Uint8Array>();
    const discards: Discard[] = [];
    // `discards` collects the conflicting values that the write has dropped, for the key's history. Limit their total
    // size: each is stored with its path, so together they could be far larger than the versions that held them.
    let room = input.before.reduce((bytes, { value }) => bytes + value.length, limits.overwrittenKeyBytesMax);
    for (const question of shrunk) {
      const { path, steps, order } = question;
      const left = open.get(path)?.candidates.map(({ value }) => value);
      const lost = question.candidates.filter((candidate) =>
        left !== undefined && order === undefined && hasItems(candidate.value)
          ? !areKept(candidate.value, [...left, finder.at(read?.value, steps)])
          : !finder.has(after?.value, question, candidate) &&
            !(read !== undefined && finder.has(read.value, question, candidate)) &&
            !isStillInConflict(finder, open, question, candidate),
      );
      if (lost.length === 0) continue;
      const depth = finder.depthLacking(after?.value, question);
      const removed = depth === undefined ? undefined : finder.at(before.value, steps.slice(0, depth));
      if (removed !== undefined && !arounds.has(removed)) arounds.set(removed, bytesOf(removed));
      const around = removed === undefined ? undefined : arounds.get(removed);
      const place = printJson({ steps, ...(order && { order }), ...(around && { depth }) } as Json);
      for (const { value, stamp, versions, writer } of lost.toReversed()) {
        const bytes = value === undefined ? undefined : bytesOf(value);
        room -= (bytes?.length ?? 0) + path.length + place.length;
        // If the conflicting value does not name its writer, take the writer of a version that holds it, but only if
        // that version was written at the time when the value was set. A later version may come from another client,
        // which has only stored the value again.
        const holder = versions.map((at) => input.before[at]).find((version) => version?.stamp === stamp);
        discards.push({ path, place, value: bytes, around, stamp, writer: writer ?? holder?.origin?.writer });
      }
      if (room < 0) break;
    }
    return ok(discards.length === 0 ? undefined : encodeDiscards(discards, text));
  },
};

function isOfWhole({ path, order }: Place): boolean {
  return path === "" && order === undefined;
}

/**
 * Removes the side of a conflict that is a delete of the whole document, because a delete has no value that could be
 * lost. That conflict is left out entirely if only one value remains.
 */
function withoutDeletes(questions: readonly OpenPath[]): OpenPath[] {
  return questions.flatMap((question) => {
    if (!isOfWhole(question)) return [question];
    const candidates = question.candidates.filter(({ value }) => value !== undefined);
    return candidates.length < 2 ? [] : [{ ...question, candidates }];
  });
}

function wholeOf(value: Json, versions: readonly MergeVersion[]): OpenPath {
  const newest = versions.filter(({ deleted }) => deleted !== true).reduce((a, b) => (b.stamp > a.stamp ? b : a));
  const candidates = [{ value, stamp: newest.stamp, versions: [versions.indexOf(newest)] }];
  return { path: "", steps: [], kind: "conflict", ancestor: undefined, candidates };
}

/**
 * Whether a conflict about this value is handled item by item, so that a write may discard only a part of it. That is
 * so for a string with several lines, and for a list without ids.
 */
function hasItems(value: Json | undefined): boolean {
  return isJsonList(value)
    ? takeApart([value], undefined) === undefined
    : typeof value === "string" && value.includes("\n");
}

/** Whether each line or element of the value occurs in one of the other values. */
function areKept(value: Json | undefined, others: readonly (Json | undefined)[]): boolean {
  const kept = new Set(others.flatMap((each) => keysOfItems(contentsOf(each))));
  return keysOfItems(contentsOf(value)).every((key) => kept.has(key));
}

/**
 * Whether the conflicting value `candidate` is still part of one of the conflicts that are `open` after a write. The
 * value is also recognized by its timestamp, which stays the same when the value is edited. If an enclosing object was
 * removed concurrently, the conflict has moved up to that object, so the paths above `place` are searched as well.
 */
function isStillInConflict(finder: Finder, open: Map<string, OpenPath>, place: Place, candidate: Candidate): boolean {
  if (open.size === 0) return false;
  const isSame = ({ stamp, value }: Candidate): boolean =>
    stamp === candidate.stamp || sameJson(value, candidate.value);
  if (open.get(place.path)?.candidates.some(isSame) === true) return true;
  return place.steps.some((_, depth) => {
    const below = { ...place, steps: place.steps.slice(depth) };
    const above = open.get(pointerOf(place.steps.slice(0, depth)));
    return above?.candidates.some(({ value }) => finder.has(value, below, candidate)) === true;
  });
}

/** Looks up paths in values. It indexes each list once, because a list may have a conflict in each of its elements. */
class Finder {
  readonly #elements = new Map<readonly Json[], Map<string | undefined, Map<string, Json>>>();

  at(value: Json | undefined, steps: readonly PathStep[]): Json | undefined {
    return steps.reduce((parent, step) => {
      if (typeof step === "string" || !isJsonList(parent)) return valueAt(parent, [step]);
      const known = this.#elements.get(parent) ?? new Map<string | undefined, Map<string, Json>>();
      const byId =
        known.get(step.by) ?? new Map(parent.map((each) => [canonicalJson(identityOf(each, step.by) ?? null), each]));
      this.#elements.set(parent, known.set(step.by, byId));
      return byId.get(canonicalJson(step.id));
    }, value);
  }

  has(document: Json | undefined, { steps, order }: Place, { value }: Candidate): boolean {
    const found = this.at(document, steps);
    if (order === undefined) return sameJson(found, value);
    return isJsonList(found) && sameJson(found, applyAnswers(found, [{ steps: [], order, value }]));
  }

  /**
   * Finds the outermost of the objects and lists around this place that `document` does not have, because a write has
   * removed it. Returns the number of path steps from the root to it, or undefined if the document has all of them.
   */
  depthLacking(document: Json | undefined, { steps, order }: Place): number | undefined {
    const way = order === undefined ? steps : [...steps, { id: null }];
    const depth = way.findIndex((step, at) => !canTake(this.at(document, steps.slice(0, at)), step));
    return depth < 0 ? undefined : depth;
  }
}

function canTake(value: Json | undefined, step: PathStep): boolean {
  return typeof step === "string" ? isJsonObject(value) : isJsonList(value);
}

export interface Restoring {
  readonly versions: readonly MergeVersion[];
  readonly rules: MergeRules;
  readonly discard: Discard;
}

export interface Restored extends Pick<ShownDocument, "bytes" | "contentType"> {
  /**
   * A user can put a discarded conflicting value from the key's history back into the document. These are the paths of
   * the document's unresolved conflicts, except for one at the path where that value goes.
   */
  readonly otherQuestions: readonly string[];
}

/**
 * Computes the current document with a discarded conflicting value put back. If the discarding write had also removed
 * the enclosing object or list, that is restored too, unless the document has a new one there.
 */
export const RESTORE_DISCARD: Computation<Restoring, Restored> = {
  name: "return of a candidate",
  weightOf: ({ versions, discard }) =>
    weightOfVersions(versions) + (discard.value?.length ?? 0) + (discard.around?.length ?? 0),
  run({ versions, rules, discard }, primitives) {
    const { text } = primitives;
    const shown = showDocument(versions, rules, primitives);
    if (shown === undefined && versions.some(({ deleted }) => deleted !== true))
      return fail(
        "unpatchable",
        "a discarded value can be restored only into a document, and this key now has another kind of value",
      );
    const sourceOf = (bytes: Uint8Array): string => text.decode(bytes, 0, bytes.length);
    const jsonOf = (source: string | undefined): Json | undefined => {
      const parsed = source === undefined ? undefined : parseJson(source);
      return parsed?.ok === true ? parsed.value : undefined;
    };
    const { steps, order, depth } = jsonOf(discard.place) as unknown as Place & { readonly depth?: number };
    const [value, around] = [discard.value, discard.around].map((bytes) => jsonOf(bytes && sourceOf(bytes)));

    const into = (found: Json | undefined, at: number, rulesAt: RulesAt): Json | undefined => {
      const step = steps[at] ?? (order && { id: null });
      if (step === undefined) return value;
      const old = at === depth && !canTake(found, step) ? around : found;
      if (order && at === steps.length) return applyAnswers(old ?? [], [{ steps: [], order, value }]);
      const child = valueAt(old, [step]);
      if (child === undefined && value === undefined) return old;
      // In a DynamoDB item, an attribute is an object whose only member names its type, such as `{ "N": "5" }` (the
      // rule `typed`). A restored value of another type must replace that object, and not become a second member of it.
      const isKept = canTake(old, step) && (child !== undefined || rulesAt.rule !== "typed");
      const parent = isKept ? old : typeof step === "string" ? {} : [];
      const part = into(child, at + 1, rulesAt.below(step));
      const id = typeof step !== "string" && step.by !== undefined && isJsonObject(part) && { [step.by]: step.id };
      return applyAnswers(parent, [{ steps: [step], value: id === false ? part : { ...id, ...(part as object) } }]);
    };
    const document = into(shown?.value, 0, RulesAt.root(rules));
    if (document === undefined) return fail("not-found", "the key has no document from which to remove this path");
    return ok({
      bytes: bytesOfText(printJson(document, shown && sourceOf(shown.bytes)), text),
      contentType: shown?.contentType ?? "application/json",
      otherQuestions: (shown?.questions ?? []).map(({ path }) => path).filter((path) => path !== discard.path),
    });
  },
};
