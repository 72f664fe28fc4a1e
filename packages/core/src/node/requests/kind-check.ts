/** Refuses a request whose id is of another kind than the keys of its bucket (I356), and a write that could spoil a table. */
import { fail, type Outcome } from "../../base/failure.js";
import { isItem, isRegister } from "../../base/key-id.js";
import { isTableBucket, notOrderedText, SYSTEM_BUCKET } from "../../base/names.js";
import type { Request } from "../api/request.js";
import type { Buckets } from "../membership/buckets.js";
import { denial } from "./denials.js";

/** The node's own requests are not checked. Nor is one that another member has checked and forwarded, unless this node knows more. */
export function kindRefusal(
  buckets: Pick<Buckets, "configOf" | "nameOf" | "isStray">,
  { key: { id }, door }: Pick<Request, "key" | "door">,
): Outcome<never> | undefined {
  const { consistency, ordered = false } = buckets.configOf(id);
  const isConsistent = consistency === "consistent";
  if ((isRegister(id) === isConsistent && isItem(id) === ordered) || door === "node") return undefined;
  if (door === "member" && !buckets.isStray(id)) return undefined;
  const bucket = buckets.nameOf(id);
  if (isItem(id) && !ordered && door !== "member" && door !== "dynamodb") {
    return denial(fail(door === "http" ? "bad-parameter" : "kind-fixed", notOrderedText(bucket)));
  }
  // No program has chosen this id, but a member that had not heard of the bucket's creation or deletion yet. In an ordered
  // bucket, it adds the empty sort key for clients too.
  if (door === "http" || door === "dynamodb" || door === "member" || isRegister(id) === isConsistent)
    return fail("overloaded", `the bucket ${bucket} has just been created or deleted; send the request again`);
  // Not `kind-fixed`: clients of release 0.1 come here, and do not know that code.
  if (isConsistent)
    return fail("bad-parameter", `the bucket ${bucket} is consistent: open it with consistentBucket, not with bucket`);
  if (bucket === SYSTEM_BUCKET) return fail("forbidden", `the registers of ${bucket} belong to the cluster itself`);
  return denial(
    fail(
      "kind-fixed",
      `the bucket ${bucket} is not consistent, as far as this node knows: it was deleted, or never created`,
    ),
  );
}

/** Only DynamoDB's door checks that a value is an item with the right key, so clients of the others can't write one (I449). */
export function tableRefusal(bucket: string, door: Request["door"]): Outcome<never> | undefined {
  if (!isTableBucket(bucket) || door === "dynamodb" || door === "member" || door === "node") return undefined;
  return fail("forbidden", tableText(bucket));
}

export function tableText(bucket: string): string {
  return `the bucket ${bucket} belongs to a table: write its items through DynamoDB's API`;
}
