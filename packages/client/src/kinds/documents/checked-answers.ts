/** Converts and validates the values that are passed to `decide`, for documents that have a schema (I631, I632). */
import { applyAnswers, parseJson, printJson, valueAt } from "@kvorum/core/client";
import type { Json } from "@kvorum/core/client";
import { utf8 } from "#platform";
import { accepted, refusing } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import { Part, Rebuilt } from "../../values/codecs/edits/rebuild.js";
import { run, tried } from "../../values/codecs/edits/steps.js";
import { isList, same, valueAt as valueAtPath, type Path } from "../../values/codecs/edits/trees.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { strictText } from "../../values/codecs/utf8.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { shownBy, type View } from "./view.js";

type Answer = Parameters<typeof applyAnswers>[1][number];
export type Answered = readonly (readonly [path: string, value: unknown])[];

/**
 * Converts the values that the program has passed to `decide` to resolve conflicts (`answers`) from the form that the
 * schema shows into the form that is stored. A value that equals one of the conflicting values has the stored form
 * already, because those are shown without the schema. A new value is treated as an edit of what the document showed at
 * its path, and is stored as a patch would store it. Two kinds of answers are passed on unchanged:
 * `undefined`, which removes the path, and one for a conflict over the order of a list's elements.
 */
export async function storedAnswers<T>(
  codec: Codec<T>,
  read: ReadResult,
  view: View,
  answers: Answered,
): Promise<Answered> {
  const schema = schemaOf(codec);
  const root = await run(tried(() => schema?.partOf(view.bytes)));
  if (schema === undefined || root === undefined) return answers;
  const places = new Map(shownBy(read)?.questions.map((each) => [each.path, each]));
  const candidates = new Map(view.questions.map((each) => [each.path, each.candidates]));
  const all = answers.map(([path, value]) => {
    const { steps = [], order } = places.get(path) ?? {};
    const isNew = value !== undefined && candidates.get(path)?.every((each) => !same(each.value, value)) === true;
    const answer = { path, steps, ...(order && { order }), value: value as Json, isOwn: false };
    if (order !== undefined || !isNew) return answer;
    const part = new Part(valueAt(root.stored as Json, steps), valueAt(root.shown as Json, steps));
    const rebuilt = new Rebuilt({ roots: [part], isUnmerged: false, rootOf: () => undefined }, value);
    return { ...answer, value: rebuilt.value as Json, isOwn: !same(rebuilt.value, part.stored) };
  });
  const asked = all.filter(({ path }) => candidates.has(path));
  const input = applyAnswers(root.stored as Json, asked);
  const own = new Map(asked.filter(({ isOwn }) => isOwn).map((each) => [each, indexedPath(input, each.steps)]));
  const paths = [...own.values()].filter((at) => !at.includes(-1));
  const result = paths.length === 0 ? undefined : await refusing(() => schema.assigned({ old: root, input, paths }));
  return all.map((each) => {
    const at = own.get(each);
    return [each.path, at !== undefined && paths.includes(at) ? valueAtPath(result?.stored, at) : each.value];
  });
}

/** Converts the steps of a conflict's path, which name a list's elements by their IDs, to names and indexes. */
function indexedPath(whole: Json | undefined, [step, ...rest]: Answer["steps"]): Path {
  if (step === undefined) return [];
  const part = valueAt(whole, [step]);
  return [
    typeof step === "string" ? step : isList(whole) ? whole.indexOf(part as Json) : -1,
    ...indexedPath(part, rest),
  ];
}

/**
 * Checks against the schema, which the cluster does not know, the document that would result from resolving conflicts.
 * `decision` is the encoded list of paths and values, as it will be sent. Paths that have no conflict in `read` are
 * skipped here. The cluster rejects the call if it finds no conflict at such a path either.
 * @throws ValidationError if the schema rejects the result.
 */
export async function checkDecision<T>(
  codec: Codec<T>,
  read: ReadResult,
  decision: Uint8Array,
  deadline: Deadline,
): Promise<void> {
  const shown = shownBy(read);
  const parsed = parseJson(strictText.decode(decision));
  if (shown === undefined || !parsed.ok) return;
  const asked = new Map(parsed.value as [string, Json][]);
  const answers = shown.questions
    .filter(({ path }) => asked.has(path))
    .map((each) => ({ ...each, value: asked.get(each.path) }));
  const value = applyAnswers(shown.value, answers);
  if (value !== undefined) await accepted(codec, { ...shown, bytes: utf8(printJson(value)) }, deadline);
}
