/**
 * A client of 0.2 sends the update of a key that was never written without a change record. It would pass for a put, which
 * sets its counters instead of adding to them (I628). Later clients send an empty record with such a put.
 */
import type { TextCodec } from "../../base/bytes.js";
import { encodeRecord } from "../../merging/record/codec.js";
import { OWN, OWN_PAST, OWN_STAMP } from "../../merging/record/marks.js";
import { creationOf } from "../../merging/record/record.js";
import { RulesAt } from "../../merging/values/rules.js";
import type { PutCommand } from "../../wire/messages.js";
import type { Buckets } from "../membership/buckets/buckets.js";

/** For a put from a client. */
export function withFirstRecord(put: PutCommand, buckets: Pick<Buckets, "configOf">, text: TextCodec): PutCommand {
  const { id, value, context, replacesOwn, ifAbsent, changes, patch, document } = put;
  if (value === undefined || context.length > 0 || replacesOwn || ifAbsent || (changes ?? patch ?? document))
    return put;
  const { merge } = buckets.configOf(id);
  if (merge === undefined || !RulesAt.root(merge).has("sum")) return put;
  const root = creationOf(OWN, OWN_STAMP, OWN_PAST);
  return { ...put, changes: encodeRecord(root, { newest: 0, valueBytes: value.length, text }) };
}
