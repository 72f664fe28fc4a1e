/** A write of a document is a function that runs in a round at the key's first owner (decision 84). */
import { ok } from "../../../base/failure.js";
import type { KeyId } from "../../../base/key-id.js";
import { EDIT_DOCUMENT } from "../../../merging/write/document-edits.js";
import { isCurrentContext } from "../../../versions/context-token.js";
import type { Got, PutDone } from "../../../wire/messages.js";
import type { Reply } from "../../api/api.js";
import { checkPatch } from "../patch-check.js";
import type { DocumentPlan } from "../plans.js";
import type { WriteDone } from "../put-driver.js";
import type { WriteOrder } from "../writes.js";
import type { Applied, Call } from "./call.js";
import { receiptOf } from "./patches.js";
import type { Rounds } from "./rounds.js";

/** A state as a read answers it. */
export type Show = (
  key: KeyId,
  body: Uint8Array | undefined,
  counted: Pick<Got, "needed" | "received" | "fallbacks">,
) => Got;

export function startDocument(
  rounds: Rounds,
  { request, context, plan, copies }: WriteOrder<DocumentPlan>,
  show: Show,
  reply: Reply<PutDone>,
): void {
  const { primitives, buckets } = rounds.node;
  const { edit, patch, operation, read, r, w, sloppy, isRemembered } = plan;
  const { action } = edit;
  const { id } = request.key;
  const bucket = buckets.configOf(id);
  const hasContext = plan.context.length > 0 && !isCurrentContext(plan.context);
  const call: Call = {
    request,
    function: EDIT_DOCUMENT,
    argument: edit,
    operation,
    receipt: operation && receiptOf(primitives, operation),
    needs: "quorum",
    // A write for which one copy is enough must not fail for want of a second reader, unless this read is its only one.
    r: r ?? (copies === 1 && !isRemembered ? 1 : bucket.r),
    w,
    sloppy,
    copies,
    seen: hasContext || action === "update" ? { context, body: read } : undefined,
    action,
    isRemembered,
    checksSize: true,
    isUnprovenFine: (action === "update" && !isRemembered && !edit.ifExists) || (action === "put" && !edit.ifAbsent),
  };
  const done: WriteDone<Applied> = (outcome) => {
    if (!outcome.ok) return reply(outcome);
    const { value, needed, received, fallbacks } = outcome.value;
    const after = show(request.key, value.body, outcome.value);
    const { ownContext, siblings, declined } = value;
    reply(
      ok({
        kind: "put-done",
        context: ownContext,
        siblings,
        expiresAtMs: value.expiresAtMs,
        after,
        declined,
        needed,
        received,
        fallbacks,
      }),
    );
  };
  if (patch === undefined) rounds.start(call, done);
  else rounds.start(call, done, (checked) => checkPatch(primitives, patch, buckets.nameOf(id), bucket, checked));
}
