/**
 * Starts a write of a document. It is a function that runs at the key's first owner, together with the other calls that
 * wait for that key (decision 84).
 */
import { equalBytes } from "../../../base/bytes.js";
import { ok } from "../../../base/failure.js";
import type { KeyId } from "../../../base/key-id.js";
import { EDIT_DOCUMENT, type DocumentEdit } from "../../../merging/write/document-edits.js";
import { isCurrentContext } from "../../../versions/context-token.js";
import type { Got, PutDone } from "../../../wire/messages.js";
import { READ_ON_REQUEST } from "../../../wire/put-messages.js";
import { receiptOf } from "../../api/operation-tag.js";
import type { Reply } from "../../api/api.js";
import { checkPatch } from "../../plans/patch-check.js";
import type { DocumentPlan } from "../../plans/plans.js";
import type { WriteDone } from "../../quorums/put-driver.js";
import type { WriteOrder } from "../../writes/write-order.js";
import type { Applied, Call } from "./call.js";
import type { Rounds } from "./rounds.js";
import { NOTHING_TO_FOLLOW } from "./versions-round.js";

const NO_VALUE = new Uint8Array();
/**
 * A client may send a second write of a document without waiting for the response to its first, for example just before
 * its browser page closes. The second write must be applied on top of the first, but may arrive before it. These are
 * the pauses after which the node then tries the second write again, since the client may be gone by now.
 */
const FOLLOWING_WAITS_MS = [20, 100, 400];

/**
 * Builds the response that a GET of the key would give if it found the encoded state `body`. The response to a write of
 * a document includes that.
 */
type Show = (key: KeyId, body: Uint8Array | undefined, counted: Pick<Got, "needed" | "received" | "fallbacks">) => Got;

export function startDocument(
  rounds: Rounds,
  { request, context, plan, copies }: WriteOrder<DocumentPlan>,
  show: Show,
  reply: Reply<PutDone>,
): void {
  const { primitives, buckets, clock } = rounds.node;
  const { edit, patch, operation, read, follows, r, w, sloppy } = plan;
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
    // A write with W = 1 should succeed with a single reachable replica, so its read asks for only one too.
    r: r ?? (copies === 1 ? 1 : bucket.r),
    w,
    sloppy,
    copies,
    seen: hasContext || action === "update" || follows ? { context, body: read } : undefined,
    immediateRead: plan.isImmediate ? plan.context : undefined,
    follows,
    action,
    judgesAttempt: plan.judgesAttempt,
    hasBase: edit.base !== undefined,
    resultBytesMax: patch?.resultBytesMax,
    checksSize: true,
    isUnprovenFine: (action === "update" && !edit.ifExists) || (action === "put" && !edit.ifAbsent),
  };
  let waits = 0;
  const done: WriteDone<Applied> = (outcome) => {
    if (!outcome.ok && outcome.failure === NOTHING_TO_FOLLOW.failure && waits < FOLLOWING_WAITS_MS.length)
      return void clock.after(FOLLOWING_WAITS_MS[waits++] as number, () => rounds.start(call, done));
    if (!outcome.ok) return reply(outcome);
    const { value, needed, received, fallbacks } = outcome.value;
    const shown = show(request.key, value.body, outcome.value);
    const after = read === READ_ON_REQUEST && !value.isRepeat ? withoutValue(rounds.node.states, shown, edit) : shown;
    const { ownContext, siblings } = value;
    reply(
      ok({
        kind: "put-done",
        context: ownContext,
        siblings,
        expiresAtMs: value.expiresAtMs,
        after,
        needed,
        received,
        fallbacks,
      }),
    );
  };
  if (patch === undefined) rounds.start(call, done);
  else rounds.start(call, done, (checked) => checkPatch(primitives, patch, buckets.nameOf(id), bucket, checked));
}

/**
 * The response to a write of a document contains the key's new state. To save bytes, this empties the value in it, if
 * the state's only version has exactly the value that the client has just sent. No document is empty, so the client
 * knows to put its own value back in. After a patch it is emptied in any case: the caller has declined the result.
 */
function withoutValue(states: Rounds["node"]["states"], got: Got, { action, value }: DocumentEdit): Got {
  const state = got.body.length === 0 ? undefined : states.decode(got.body);
  const own = state?.siblings.length === 1 ? state.siblings[0] : undefined;
  if (state === undefined || own === undefined || own.deleted) return got;
  if (action !== "patch" && !equalBytes(own.value, value)) return got;
  return { ...got, body: states.encode({ siblings: [{ ...own, value: NO_VALUE }], vector: state.vector }) };
}
