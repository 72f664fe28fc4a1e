/**
 * The checks that decide whether an editor may retry a save that has had no response for so long that the cluster may
 * have forgotten its idempotency key. They look at the stored document. Only if that proves nothing, and a retry could
 * apply the save twice, must the user choose (I1252).
 */
import {
  canonicalJson,
  equalBytes,
  hasReceipt,
  isJsonList,
  isJsonNumber,
  isJsonObject,
  keyIdOf,
  operationTag,
  receiptOf,
  RulesAt,
  sameJson,
  stepTo,
  takeApart,
  type Json,
} from "@kvorum/core/client";
import { itemKeyOf, type Key } from "../base/key.js";
import { writingOf } from "../options/asked.js";
import { NO_RULES } from "../values/merging/rules.js";
import { contextBytes } from "../base/results/context-text.js";
import type { ReadResult } from "../base/results/read-result.js";
import { jsonOf, type Branch, type Save } from "./editor-bases.js";
import type { DocumentSteps } from "../kinds/documents/steps.js";

/**
 * Whether the stored document (`read`) still has the version that this save wrote, or has the save's deduplication
 * record in one of its counter fields (numbers whose concurrent changes are added up). In both cases the cluster would
 * recognize a retry of the save, and not apply it twice.
 */
export function namesSave(
  read: ReadResult,
  { save: { edit, from }, idempotencyKey }: { readonly save: Save; readonly idempotencyKey: string },
  steps: DocumentSteps<unknown>,
  named: Key,
): boolean {
  const { primitives } = steps.transport;
  const { key, sort } = itemKeyOf(named);
  const write = {
    id: keyIdOf(primitives, 1, steps.name, key, "plain", sort).id,
    value: edit.bytes,
    contentType: edit.contentType,
    ttlSeconds: writingOf({}, steps.options, edit.contentType).ttl,
    context: contextBytes(from.context),
    document: edit,
  };
  const operation = operationTag(primitives, idempotencyKey, write, undefined);
  return (
    read.versions.some(
      (version) => version.operation !== undefined && equalBytes(version.operation.id, operation.id),
    ) || hasReceipt(read.versions, receiptOf(primitives, operation))
  );
}

/**
 * Whether a fresh read of the document (the first argument) shows no write since the older state `from`. If so, a save
 * that edits `from` has not reached the replicas that responded to that read.
 */
export function isUnchanged({ vector }: ReadResult, from: Branch): boolean {
  return vector.equals(from.read.vector);
}

/**
 * Whether it is harmless to apply the changes from `before` to `after` a second time. Harmless means that at worst it
 * creates a conflict, or adds an element again that another writer has removed since. An increment of a counter field
 * is not harmless, for example, because it would be added twice. `read` supplies the bucket's merge rules, and `now` is
 * the document's current stored value, if that is known.
 */
export function isRepeatable(
  read: ReadResult,
  before: Uint8Array | undefined,
  after: Uint8Array | undefined,
  now?: Uint8Array,
): boolean {
  const rules = RulesAt.root(read.merging.merge ?? NO_RULES);
  return !addsUp(jsonOf(before), jsonOf(after), now && { value: jsonOf(now) }, rules);
}

type Value = Json | undefined;

/**
 * Whether applying the change from `before` to `after` twice would double its effect. That is so if it changes a
 * counter (the merge rule `sum`), or replaces a value of another type with an object that may contain counters. It is
 * also so if it inserts a line into a text (the rule `text`), or an element into a list whose elements are matched by
 * position, and not by ID or as a set. Such an insertion does not count if the current stored value `now` is known and
 * still equals `before`, because it has then not been applied.
 */
function addsUp(before: Value, after: Value, now: { readonly value: Value } | undefined, rules: RulesAt): boolean {
  if (after === undefined || sameJson(before, after)) return false;
  const { rule } = rules;
  if (rule === "sum" && isJsonNumber(after)) return !sameJson(before ?? 0, after);
  const empty = isJsonList(after) ? [] : {};
  const apart = takeApart([before ?? empty, after], rule);
  if (apart !== undefined) {
    const [olds, news] = apart.parts;
    const present = now && takeApart([before ?? empty, after, now.value ?? empty], rule);
    const nows = present?.shape === apart.shape ? present.parts[2] : undefined;
    return [...(news ?? [])].some(([key, part]) =>
      addsUp(olds?.get(key), part, nows && { value: nows.get(key) }, rules.below(stepTo(apart.shape, key, part))),
    );
  }
  // `after` is an object whose fields cannot be compared with those of `before`, for example because that has another
  // type. If the merge rules allow counters inside the object, assume that it has some, which would be added twice.
  if (isJsonObject(after)) return rules.maySum;
  const isSequence = isJsonList(after)
    ? rule === undefined || rule === "ask" || typeof rule === "object"
    : rule === "text";
  if (!isSequence || (now !== undefined && sameJson(now.value, before))) return false;
  const olds = countsOf(before);
  return [...countsOf(after)].some(([item, count]) => count > (olds.get(item) ?? 0));
}

/**
 * Counts how often each element occurs in a list, or each line in a text. A count that a change raises shows an
 * insertion, which a second save would repeat.
 */
function countsOf(value: Value): Map<string, number> {
  const items = typeof value === "string" ? value.split("\n") : isJsonList(value) ? value.map(canonicalJson) : [];
  const counts = new Map<string, number>();
  for (const item of items) counts.set(item, (counts.get(item) ?? 0) + 1);
  return counts;
}
