/** Converts and validates the values that are passed to `decide`, for documents that have a schema (I631, I632). */
import { applyAnswers, parseJson, printJson, valueAt } from "@kvorum/core/client";
import type { Json } from "@kvorum/core/client";
import { utf8 } from "#platform";
import { accepted } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import { Part, Rebuilt } from "../../values/codecs/edits/rebuild.js";
import { run, tried } from "../../values/codecs/edits/steps.js";
import { same } from "../../values/codecs/edits/trees.js";
import { schemaOf } from "../../values/codecs/merge-aids.js";
import { strictText } from "../../values/codecs/utf8.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Deadline } from "../../base/waits/deadline.js";
import { shownBy, type View } from "./view.js";

export type Answered = readonly (readonly [path: string, value: unknown])[];

/**
 * Converts the values that the program has passed to `decide` to resolve conflicts (`answers`) from the form that the
 * schema shows into the form that is stored. A value that equals one of the conflicting values has the stored form
 * already, because those are shown without the schema. A new value is treated as an edit of what the document showed at
 * its path, so that the stored fields which the schema hides are kept. Two kinds of answers are passed on unchanged:
 * `undefined`, which removes the path, and one for a conflict over the order of a list's elements.
 */
export async function storedAnswers<T>(
  codec: Codec<T>,
  read: ReadResult,
  view: View,
  answers: Answered,
): Promise<Answered> {
  const root = await run(tried(() => schemaOf(codec)?.partOf(view.bytes)));
  const places = new Map(shownBy(read)?.questions.map((each) => [each.path, each]));
  const candidates = new Map(view.questions.map((each) => [each.path, each.candidates]));
  return answers.map(([path, value]) => {
    const { steps = [], order } = places.get(path) ?? {};
    const isOwn = value !== undefined && candidates.get(path)?.every((each) => !same(each.value, value)) === true;
    if (root === undefined || order !== undefined || !isOwn) return [path, value];
    const part = new Part(valueAt(root.stored as Json, steps), valueAt(root.shown as Json, steps));
    return [path, new Rebuilt({ roots: [part], isUnmerged: false, rootOf: () => undefined }, value).value];
  });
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
