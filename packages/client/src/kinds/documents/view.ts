/** Turns the versions that a read returns into one document. A conflict never makes that fail (I633). */
import { lastExpiry } from "@kvorum/core/checks";
import {
  compareAge,
  KeptMerges,
  printJson,
  showDocument,
  siteField,
  writerField,
  type Json,
  type ShownDocument,
  type Trace,
} from "@kvorum/core/client";
import { foundValue } from "../../calls/found.js";
import { decoded } from "../../calls/values.js";
import type { Codec } from "../../values/codecs/codec.js";
import { aidsOf } from "../../values/codecs/merge-aids.js";
import { ValidationError } from "../../base/errors.js";
import { MERGING } from "../../values/merging/conflicted.js";
import { pathOf } from "../../values/merging/merge-siblings.js";
import { NO_RULES } from "../../values/merging/rules.js";
import type { Question, UnmergedPath } from "../../base/results/question.js";
import { newReadName, readKinds } from "../../base/results/read-names.js";
import type { ReadResult } from "../../base/results/read-result.js";
import type { Held } from "../../calls/updating/target.js";
import { asBase } from "./bases.js";
import type { Document } from "../../options/documents.js";

const KEPT_BYTES_MAX = 8 * 1024 * 1024;
/**
 * Caches the results of costly merges of siblings, so that repeated reads of the same versions merge them once. All
 * clients of the process can share it, because the results have not been through any codec or schema yet.
 */
const keptMerges = /* @__PURE__ */ new KeptMerges(MERGING, KEPT_BYTES_MAX);

/** A document whose versions are merged, but whose value is still bytes that the codec has not decoded. */
export interface View extends Held {
  readonly questions: readonly UnmergedPath[];
  /**
   * Set if the schema rejects the value that merging the siblings gives, but accepts one of the siblings. The program
   * then sees just that sibling, and this is its dot. A write that edits the value sends the dot along, so
   * that it replaces only that sibling, and the changes in the others are not lost.
   */
  readonly only?: string;
}

/**
 * Merges the versions of a read into one value. Undefined if the key has no value.
 * @throws ValidationError if the versions cannot be shown as a document, because none is JSON.
 */
export function viewOf<T>(codec: Codec<T>, read: ReadResult): View | Promise<View> | undefined {
  const { siblings, contextText: version } = read;
  const [first] = siblings;
  if (first === undefined) return undefined;
  const { received: bytes, contentType, expires } = first;
  if (siblings.length === 1 && read.deletes.length === 0 && codec.writes?.(contentType) === true)
    return { bytes, contentType, version, expires, questions: [] };
  const shown = shownBy(read);
  if (shown === undefined)
    throw new ValidationError(
      "bad-value",
      `a document is JSON, and this value is ${contentType}: read it with kv.bucket`,
    );
  const questions = shown.questions.map((open) => pathOf(open, (json) => partOf(codec, json)));
  const view = {
    bytes: shown.bytes,
    contentType: shown.contentType,
    version,
    expires: lastExpiry(siblings),
    questions,
  };
  return siblings.length > 1 && aidsOf(codec).schema !== undefined ? acceptedView(codec, read, view) : view;
}

export function shownBy({ versions, deletes, merging }: ReadResult): ShownDocument | undefined {
  const input = { versions: [...versions, ...deletes], rules: merging.merge ?? NO_RULES };
  return keptMerges.merged("document", input, () => showDocument(input.versions, input.rules, MERGING));
}

/**
 * Returns `merged`, the merge of the read's siblings, if the schema accepts it. But changes that are each valid may be
 * invalid together. This then returns the newest valid sibling instead, or still `merged` if none is valid, with one
 * conflict at the root that lists the siblings.
 */
async function acceptedView<T>(codec: Codec<T>, read: ReadResult, merged: View): Promise<View> {
  if (await isAccepted(codec, merged)) return merged;
  const candidates = read.deletes.length === 0 ? [] : (merged.questions[0] as UnmergedPath).candidates.slice(0, 1);
  let view = merged;
  let shownAt = -1;
  for (const each of read.siblings.toSorted((a, b) => compareAge(a.stored, b.stored))) {
    const alone = showDocument([each.stored], NO_RULES, MERGING);
    if (alone === undefined) continue;
    const own = { ...merged, bytes: alone.bytes, contentType: alone.contentType, only: each.dot };
    if (await isAccepted(codec, own)) {
      view = own;
      shownAt = candidates.length;
    }
    candidates.push({
      value: partOf(codec, alone.value),
      siblings: [read.siblings.indexOf(each)],
      timestamp: each.timestamp,
      ...siteField(each.origin.site),
      ...writerField(each.origin.writer),
    });
  }
  // Move the sibling that is returned as the document's value to the end of the conflicting values. By convention, the
  // value that the program is shown comes last.
  candidates.push(...candidates.splice(shownAt, 1));
  return { ...view, questions: [{ path: "", kind: "conflict", ancestor: undefined, candidates }] };
}

async function isAccepted<T>(codec: Codec<T>, held: Held): Promise<boolean> {
  try {
    await valueIn(codec, held);
    return true;
  } catch {
    return false;
  }
}

function partOf<T>(codec: Codec<T>, json: Json): unknown {
  return aidsOf(codec).parse?.(printJson(json));
}

export function valueIn<T>(codec: Codec<T>, { bytes, contentType, version }: Held): T | Promise<T> {
  return decoded(codec, { value: bytes, received: bytes, contentType, dot: "" }, version);
}

/**
 * Builds the result of a read for the program. Its context gets a new random ID as a prefix. The cluster can then tell
 * a repeated put that is based on this result from another user's put that is based on the same versions (I1680).
 */
export function documentOf<T>(codec: Codec<T>, value: T, view: View, trace: Trace | undefined): Document<T> {
  const questions = view.questions as readonly Question<T>[];
  const found = foundValue(
    { value, questions, context: newReadName(readKinds.value) + view.version },
    view.expires,
    trace,
  );
  return asBase(found, codec, view.only === undefined ? view.bytes : undefined);
}
