/**
 * Adds the change record that a client of release 0.2 leaves out of the first update of a new key. Without it, the
 * update would look like a put, whose numbers count as set to that amount, and are not added to concurrent increments
 * (I628). Later clients send an empty change record with a real put, so their puts are not mistaken for such an update.
 */
import type { TextCodec } from "../../base/bytes.js";
import { encodeRecord } from "../../merging/record/codec.js";
import { OWN, OWN_PAST, OWN_STAMP } from "../../merging/record/marks.js";
import { creationOf } from "../../merging/record/record.js";
import { RulesAt } from "../../merging/values/rules.js";
import type { PutCommand } from "../../wire/messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";

/**
 * When a client's `update` finds the key absent, it writes the first value without a context, just as a put does. Only
 * a change record tells the merge that the value's numbers are increments, to be added to concurrent ones. A client of
 * release 0.2 leaves that record out, so this function adds it. That matters only if the bucket has the merge rule
 * `sum`. Other puts are returned unchanged.
 */
export function withFirstRecord(put: PutCommand, buckets: Pick<Buckets, "configOf">, text: TextCodec): PutCommand {
  const { id, value, context, replacesOwn, ifAbsent, changes, patch, document } = put;
  if (value === undefined || context.length > 0 || replacesOwn || ifAbsent || (changes ?? patch ?? document))
    return put;
  const { merge } = buckets.configOf(id);
  if (merge === undefined || !RulesAt.root(merge).has("sum")) return put;
  const root = creationOf(OWN, OWN_STAMP, OWN_PAST);
  return { ...put, changes: encodeRecord(root, { newest: 0, valueBytes: value.length, text }) };
}
