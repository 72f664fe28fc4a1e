/**
 * Applies a client's put to the present document by a three-way merge (decision 106). The client has read a document
 * (`base`), edited it (`saved`), and sent both. Normally the node compares `saved` with the stored versions that the
 * client has read. This file is used if it no longer has those, or if their value is not `base`. The three values are
 * given a made-up history, so that the usual merge can combine them, with all its rules:
 *
 * ```
 * base       { "items": ["book"],                "note": "a" }
 * present    { "items": ["book", "pen"],         "note": "b" }
 * saved      { "items": ["book", "lamp"],        "note": "c" }
 *
 * merged     { "items": ["book", "pen", "lamp"], "note": "b" }   replaces the present versions
 * disputed   { "items": ["book", "pen", "lamp"], "note": "c" }   becomes its sibling, so /note is a conflict
 * ```
 */
import type { Stamp } from "../../base/hlc.js";
import type { Dot } from "../../versions/actor.js";
import { VersionVector } from "../../versions/version-vector.js";
import { showValues, type ShownDocument } from "../read/document.js";
import { bytesOfText } from "../record/contents.js";
import type { MergeVersion, OpenPath, RecordOptions } from "../types.js";
import { applyAnswers, valueAt, type Answer } from "../values/answers.js";
import { printJson, sameJson, type Json, isJsonObject, type JsonObject } from "../values/json.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import { recordChanges } from "./recording.js";

export interface EditOfBase {
  /**
   * The present document, plus those changes of the client's put that do not conflict with changes by other writers.
   */
  readonly merged: Json;
  /**
   * Set if some changes of the client's put conflict with what other writers have changed since the client's read.
   * `value` is the merged document with the client's values at those paths, and `ancestor` is the same with the values
   * from before the conflict.
   */
  readonly disputed: { readonly value: Json; readonly ancestor: Json } | undefined;
}

export interface ThreeValues {
  readonly base: Json;
  readonly present: Json;
  readonly saved: Json;
  /**
   * The open conflicts of the `present` document that the writer cannot have seen when it read `base`. Its put must not
   * replace a value of these.
   */
  readonly unseen: readonly OpenPath[];
}

const PRESENT = 0;
const SAVED = 1;

export function editOfBase(values: ThreeValues, rules: MergeRules, options: RecordOptions): EditOfBase {
  const { base, present, saved, unseen } = values;
  const { value: draft, questions } = mergedAlone(values, rules, options);
  const sideOf = (side: number) => (question: OpenPath) => ({
    ...question,
    value: question.candidates.find(({ versions }) => versions.includes(side))?.value,
  });
  // Find the open conflicts that the writer has not seen, and at whose paths it has saved a new value. An ordinary
  // write of that value would replace the newest conflicting value, which the writer may never have seen. So the saved value becomes
  // one more conflicting value there.
  const assigned = unseen.filter(
    (each) =>
      !isEditedInPlace(each, present, rules) && !sameJson(valueAt(draft, each.steps), valueAt(present, each.steps)),
  );
  const valuesIn = (whole: Json): Answer[] => assigned.map(({ steps }) => ({ steps, value: valueAt(whole, steps) }));
  const withAnswers = (answers: readonly Answer[]): Json => applyAnswers(draft, answers) ?? null;
  const merged = withAnswers([...questions.map(sideOf(PRESENT)), ...valuesIn(present)]);
  if (questions.length + assigned.length === 0) return { merged, disputed: undefined };
  const ancestors = questions.map((each) => ({
    ...each,
    value: each.ancestor === undefined ? valueAt(base, each.steps) : each.ancestor.value,
  }));
  const value = withAnswers([...questions.map(sideOf(SAVED)), ...valuesIn(saved)]);
  return { merged, disputed: { value, ancestor: withAnswers([...ancestors, ...valuesIn(base)]) } };
}

/**
 * Whether a write to this conflict's path would count as an edit of all its conflicting values. That is so for a counter,
 * a text, an object and a list. Any other write replaces the newest value.
 */
function isEditedInPlace({ steps }: OpenPath, present: Json, rules: MergeRules): boolean {
  const { rule } = steps.reduce((at, step) => at.below(step), RulesAt.root(rules));
  const shown = valueAt(present, steps);
  return rule === "sum" || rule === "text" || (typeof shown === "object" && shown !== null && rule !== "whole");
}

function mergedAlone({ base, present, saved }: ThreeValues, rules: MergeRules, options: RecordOptions): ShownDocument {
  const { text, keyedHash, mergeText, purpose } = options;
  // To merge the document that the client read (`base`), its edit (`saved`) and the `present` document, give each a
  // made-up version with a change record. These records are never stored, so they can keep all earlier values readable
  // (`values`), even if the bucket's setting `changes` says that stored records must hide them.
  const recording = { text, keyedHash, mergeText, purpose, changes: "values" } as const;
  const versionOf = (json: Json, n: number, read?: MergeVersion): MergeVersion => {
    const written = { value: bytesOfText(printJson(json), text), contentType: "application/json" };
    const dot: Dot = { actor: { instance: n, boot: 0, birth: 0, chain: 0 }, n: 1 };
    const clock = (read?.clock ?? VersionVector.EMPTY).with(dot);
    const changes = recordChanges(read === undefined ? [] : [read], written, rules, recording);
    return { ...written, dot, clock, stamp: n as Stamp, changes };
  };
  const first = versionOf(base, 1);
  return showValues([versionOf(present, 2, first), versionOf(saved, 3, first)], rules, recording) as ShownDocument;
}

/**
 * `shown` is `base` with the defaults and migrations of the writer's schema. Where the `present` document has got these
 * too, they count as a part of the base. Otherwise both sides would seem to have added a counter's default.
 */
export function withDerived(base: Json, shown: Json | undefined, present: Json | undefined): Json {
  if (!isJsonObject(base) || !isJsonObject(shown) || !isJsonObject(present)) return base;
  const at = (object: JsonObject, name: string): Json | undefined =>
    Object.hasOwn(object, name) ? object[name] : undefined;
  const kept = Object.entries(base)
    .filter(([name]) => Object.hasOwn(shown, name) || Object.hasOwn(present, name))
    .map(([name, value]) => [name, withDerived(value, at(shown, name), at(present, name))] as const);
  const derived = Object.entries(shown).filter(([name]) => !Object.hasOwn(base, name) && Object.hasOwn(present, name));
  return Object.fromEntries([...kept, ...derived]);
}
