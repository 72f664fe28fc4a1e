/** The answers of a decision under a schema (SPEC, I631 and I632). */
import { applyAnswers, parseJson, printJson, valueAt } from "@kvorum/core/client";
import type { Json } from "@kvorum/core/client";
import { utf8 } from "#platform";
import { accepted } from "../buckets/values.js";
import type { Codec } from "../codecs/codec.js";
import { Part, Rebuilt } from "../codecs/edits/rebuild.js";
import { run, tried } from "../codecs/edits/steps.js";
import { same } from "../codecs/edits/trees.js";
import { schemaOf } from "../codecs/merge-aids.js";
import { strictText } from "../codecs/utf8.js";
import type { ReadResult } from "../results/read-result.js";
import type { Deadline } from "../waits/deadline.js";
import { shownBy, type View } from "./view.js";

export type Answered = readonly (readonly [path: string, value: unknown])[];

/** A candidate is in its stored form already. Any other answer counts as an edit of what `value` has shown at its path. */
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

/** `decision`: as it is sent. Paths without a question are left to the cluster. @throws ValidationError if the schema refuses the result. */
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
