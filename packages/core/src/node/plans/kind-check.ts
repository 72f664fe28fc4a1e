/** Refuses a request whose id is of another kind than the keys of its bucket (I356), and a write that could spoil a table or could not be replicated. */
import { fail, type Outcome } from "../../base/failure.js";
import { isItem, isRegister, namesOf } from "../../base/key-id.js";
import { isTableBucket, notOrderedText, quote, SYSTEM_BUCKET } from "../../base/names.js";
import type { Request } from "../api/request.js";
import type { Buckets } from "../membership/buckets/buckets.js";
import type { WriteCheckParts } from "./collaborators.js";
import { unconfirmed } from "./unconfirmed-refusals.js";

/** The node's own requests are not checked. Nor is one that another member has checked and forwarded, unless this node knows more. */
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
  // No program has chosen this id, but a member that had not heard of the bucket's creation or deletion yet. In an ordered
  // bucket, it adds the empty sort key for clients too.
  if (via === "http" || via === "dynamodb" || via === "member" || isRegister(id) === isConsistent)
    return fail("overloaded", `the bucket ${bucket} has just been created or deleted; send the request again`);
  // Not `kind-fixed`: clients of release 0.1 come here, and do not know that code.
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

/** Every write of a client passes here: a put, delete or patch, that of a document, and a function on a key's versions. */
export function writeRefusal(node: WriteCheckParts, request: Request): Outcome<never> | undefined {
  const bucket = node.buckets.nameOf(request.key.id);
  return tableRefusal(bucket, request.via) ?? linkRefusal(node, bucket, request) ?? kindRefusal(node.buckets, request);
}

/** Such a write would stay at this site, while the link says that both have the same (I1073). */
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

/** Only the DynamoDB API checks that a value is an item with the right key, so clients of the others can't write one (I449). */
function tableRefusal(bucket: string, via: Request["via"]): Outcome<never> | undefined {
  if (!isTableBucket(bucket) || via === "dynamodb" || via === "member" || via === "node") return undefined;
  return fail("forbidden", tableText(bucket));
}

export function tableText(bucket: string): string {
  return `the bucket ${bucket} belongs to a table: write its items through DynamoDB's API`;
}
