/**
 * Refuses requests that do not fit their bucket. A key's id encodes whether the key is strongly consistent and whether
 * it is ordered, and that must match the bucket's settings (I356). Writes are also refused if they bypass the checks of
 * a DynamoDB table, or if a link to another cluster would not replicate them.
 */
import { fail, type Outcome } from "../../base/failure.js";
import { isItem, isRegister, namesOf } from "../../base/key-id.js";
import { isTableBucket, notOrderedText, quote, SYSTEM_BUCKET } from "../../base/names.js";
import type { Request } from "../api/request.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { WriteCheckParts } from "./collaborators.js";
import { unconfirmed } from "./unconfirmed-refusals.js";

/**
 * A key's id encodes the kind of its bucket: strongly consistent, ordered, or neither. This refuses a request whose key
 * id has another kind than the bucket's settings say. The node's own requests are not checked. A forwarded request was
 * checked by its sender, and is refused only if this node knows that the bucket has become consistent or ordered.
 */
export function kindRefusal(
  buckets: Pick<Buckets, "configOf" | "nameOf" | "isStray">,
  { key: { id }, via }: Pick<Request, "key" | "via">,
): Outcome<never> | undefined {
  const { consistency, ordered = false } = buckets.configOf(id);
  const isConsistent = consistency === "consistent";
  if ((isRegister(id) === isConsistent && isItem(id) === ordered) || via === "node") return undefined;
  if (via === "member" && !buckets.isStray(id)) return undefined;
  const bucket = buckets.nameOf(id);
  if (isItem(id) && !ordered && via !== "member" && via !== "dynamodb") {
    return unconfirmed(fail(via === "http" ? "bad-parameter" : "kind-fixed", notOrderedText(bucket)));
  }
  // The key's id encodes another kind of bucket (consistent, ordered or neither) than the bucket has. That is not the
  // client's mistake if a node has chosen the kind, before it had heard of the bucket's creation or deletion. A retry
  // will then succeed. A node has chosen the kind if:
  //
  // - the request came over HTTP or the DynamoDB API, or was forwarded by another member, or
  // - the id is wrong only about whether the bucket is ordered. A client that sends a key without a sort key does not
  //   know whether the bucket is ordered. The node decides that: in an ordered bucket, it turns the id into that of the
  //   item whose sort key is the empty string.
  if (via === "http" || via === "dynamodb" || via === "member" || isRegister(id) === isConsistent)
    return fail("overloaded", `the bucket ${bucket} has just been created or deleted; send the request again`);
  // The client has addressed a strongly consistent bucket as an eventually consistent one.
  if (isConsistent)
    return fail(
      "bad-parameter",
      `the bucket ${bucket} is consistent: open it with consistentBucket, not with bucket or documents`,
    );
  if (bucket === SYSTEM_BUCKET) return fail("forbidden", `the registers of ${bucket} belong to the cluster itself`);
  return unconfirmed(
    fail(
      "kind-fixed",
      `the bucket ${bucket} is not consistent, as far as this node knows: it was deleted, or never created`,
    ),
  );
}

/**
 * Returns the refusal of a write that its bucket does not allow, or undefined. A write is refused if it bypasses the
 * DynamoDB API for a table's item, if the bucket's link would not replicate it, or if it is meant for another kind of
 * bucket. Every write of a client passes here: a put, a delete, a patch, a document's write, and a function on a key's
 * versions.
 */
export function writeRefusal(node: WriteCheckParts, request: Request): Outcome<never> | undefined {
  const bucket = node.buckets.nameOf(request.key.id);
  return tableRefusal(bucket, request.via) ?? linkRefusal(node, bucket, request) ?? kindRefusal(node.buckets, request);
}

/**
 * Refuses a write that the bucket's link to another cluster would not replicate, because the link is read-only or the
 * key is outside the link's prefix. If the write were accepted, the two clusters would differ while the link reports
 * them as in sync (I1073).
 */
function linkRefusal(
  { linkFacts, primitives }: WriteCheckParts,
  bucket: string,
  { key, via }: Request,
): Outcome<never> | undefined {
  const terms = linkFacts.narrowCallOf(bucket)?.terms;
  if (terms === undefined || via === "node") return undefined;
  const { name, prefix, readOnly } = terms;
  if (readOnly)
    return fail(
      "bucket-linked",
      `the bucket ${bucket} is a read-only copy over the link ${name}; write at the other site`,
    );
  const named = namesOf(primitives, key.id).key;
  if (named.startsWith(prefix)) return undefined;
  const detail = `the link ${name} replicates only keys of ${bucket} that begin with ${quote(prefix)}, so ${quote(named)} can't be changed at this site`;
  return fail("bucket-linked", detail);
}

/**
 * Only the DynamoDB API checks that a value is a valid item with the right key. So the other APIs may not write to a
 * table's bucket (I449).
 */
function tableRefusal(bucket: string, via: Request["via"]): Outcome<never> | undefined {
  if (!isTableBucket(bucket) || via === "dynamodb" || via === "member" || via === "node") return undefined;
  return fail("forbidden", tableText(bucket));
}

export function tableText(bucket: string): string {
  return `the bucket ${bucket} belongs to a table: write its items through DynamoDB's API`;
}
