/**
 * A client of release 0.3 merges for itself, and asks about lists and texts that this release merges. It shows one candidate, so what
 * its write lacks of the others was not removed (I907).
 */
import { applyAnswers, valueAt } from "../values/answers.js";
import { sameJson, type Json } from "../values/json.js";
import { mergeForWrite } from "../read/merge.js";
import { afterWrite, intentAt, type Meaning } from "./question-writes.js";
import { rebased } from "./rebasing.js";
import type { Question } from "../record/record.js";
import { Trail } from "../record/trail.js";
import { RulesAt, type MergeRules } from "../values/rules.js";
import type { MergeOptions, MergeVersion } from "../types.js";

/** What a client of this release would have written, and the paths at which the writer has answered a question that it was shown. */
export function movedFromRelease03(
  versions: readonly MergeVersion[],
  written: Json,
  rules: MergeRules,
  options: Omit<MergeOptions, "decide"> & Meaning,
): { readonly value: Json; readonly decided: ReadonlySet<string> } {
  const merged = (isOfRelease03: boolean): Shown => {
    const { draft, questions = [] } = mergeForWrite(versions, "json", rules, { ...options, isOfRelease03 }) ?? {};
    const removed = questions.filter(({ candidates }) => candidates.at(-1)?.value === undefined);
    return {
      questions,
      shown: applyAnswers(
        draft,
        removed.map((question) => ({ ...question, value: undefined })),
      ),
    };
  };
  const [then, now] = [merged(true), merged(false)];
  const root = Trail.root(RulesAt.root(rules), options);
  const answers = then.questions.flatMap((question) => {
    const [trail, value] = [
      question.steps.reduce((at, step) => at.below(step), root),
      valueAt(written, question.steps),
    ];
    if (question.order !== undefined) return [];
    const intent = intentAt(question, options);
    if (!intent.decides && sameJson(value, question.candidates.at(-1)?.value)) return [];
    const { carried } = afterWrite(trail, trail.rules.rule, question, value, intent);
    return carried.length === 0 ? [{ ...question, value }] : [];
  });
  const moved = sameJson(then.shown, now.shown) ? written : rebased(root, [then.shown, written], now.shown, () => true);
  const value = moved === written ? written : (applyAnswers(moved, answers) as Json);
  return { value, decided: new Set(answers.map(({ path }) => path)) };
}

interface Shown {
  readonly shown: Json | undefined;
  readonly questions: readonly Question[];
}
